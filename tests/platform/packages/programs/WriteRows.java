// As write_rows.py, with a new connection for each row. The JVM remembers an address for 30 s.
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.SQLException;

public class WriteRows {
    public static void main(String[] arguments) throws Exception {
        String password = Files.readString(Path.of("/run/secrets/database_password"));
        String url = "jdbc:postgresql://" + System.getenv("PGHOST")
            + "/shop?sslmode=verify-full&sslrootcert=/ca.crt";
        for (int i = 0; i < 10000; i++) {
            String outcome;
            try (Connection connection = DriverManager.getConnection(url, "shop", password)) {
                ResultSet rows = connection.createStatement()
                    .executeQuery("INSERT INTO orders DEFAULT VALUES RETURNING id");
                rows.next();
                outcome = rows.getString(1);
            } catch (SQLException error) {
                outcome = error.toString().replace('\n', ' ');
            }
            System.out.println("java " + System.nanoTime() / 1e9 + " " + outcome);
            Thread.sleep(1000);
        }
    }
}
