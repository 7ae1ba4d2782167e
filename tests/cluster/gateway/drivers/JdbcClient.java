// JdbcClient URL: see cases_drivers.py.
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.Properties;

public class JdbcClient {
    static final String INSERT = "INSERT INTO rounds (driver) VALUES (?) RETURNING id, server";

    public static void main(String[] args) throws InterruptedException {
        Properties login = new Properties();
        login.setProperty("password", System.getenv("PGPASSWORD"));
        while (true) {
            try (Connection connection = DriverManager.getConnection(args[0], login);
                 PreparedStatement insert = connection.prepareStatement(INSERT)) {
                while (true) {
                    insert.setString(1, "jdbc");
                    try (ResultSet row = insert.executeQuery()) {
                        row.next();
                        System.out.println("ok " + row.getInt(1) + " " + row.getString(2));
                    }
                    Thread.sleep(100);
                }
            } catch (SQLException error) {
                System.out.println("error " + error.getMessage().replace('\n', ' '));
                Thread.sleep(100);
            }
        }
    }
}
