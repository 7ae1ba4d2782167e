// HikariApp.java SETTINGS QUERY: see cases_applications.py. Debian has no Spring Boot, so this
// program hands the properties to the pools.
import com.zaxxer.hikari.HikariConfig;
import com.zaxxer.hikari.HikariDataSource;
import java.io.FileReader;
import java.util.Properties;

public class HikariApp {
    public static void main(String[] args) throws Exception {
        Properties all = new Properties();
        all.load(new FileReader(args[0]));
        for (String prefix : new String[] {"app.primary.", "app.replica."}) {
            Properties own = new Properties();
            for (String name : all.stringPropertyNames()) {
                if (name.startsWith(prefix)) {
                    own.put(name.substring(prefix.length()),
                        all.getProperty(name).replace("${PGPASSWORD}", System.getenv("PGPASSWORD")));
                }
            }
            try (var pool = new HikariDataSource(new HikariConfig(own));
                 var connection = pool.getConnection();
                 var rows = connection.createStatement().executeQuery(args[1])) {
                rows.next();
                System.out.println(rows.getString(1));
            }
        }
    }
}
