// A small web service on HikariCP: java HikariService.java PORT. Each request stores a row.
import com.sun.net.httpserver.HttpServer;
import com.zaxxer.hikari.HikariDataSource;
import java.net.InetSocketAddress;
import java.sql.SQLException;

public class HikariService {
    static String store(HikariDataSource pool) {
        try (var session = pool.getConnection();
             var insert = session.prepareStatement("INSERT INTO items (v) VALUES (?)")) {
            session.setAutoCommit(false);
            insert.setInt(1, 1);
            insert.addBatch();
            insert.executeBatch();
            session.commit();
            return "ok";
        } catch (SQLException error) {
            return error.getSQLState() + " " + error.getMessage();
        }
    }

    public static void main(String[] arguments) throws Exception {
        var env = System.getenv();
        var pool = new HikariDataSource();
        pool.setJdbcUrl(String.format("jdbc:postgresql://%s:%s/%s?sslmode=require",
                                      env.get("PGHOST"), env.get("PGPORT"), env.get("PGDATABASE")));
        pool.setUsername(env.get("PGUSER"));
        pool.setPassword(env.get("PGPASSWORD"));
        pool.setMaximumPoolSize(5);
        pool.getConnection().close();
        var address = new InetSocketAddress("127.0.0.1", Integer.parseInt(arguments[0]));
        var server = HttpServer.create(address, 0);
        server.createContext("/", exchange -> {
            var answer = store(pool);
            exchange.sendResponseHeaders(answer.equals("ok") ? 200 : 500, 0);
            exchange.getResponseBody().write(answer.getBytes());
            exchange.close();
        });
        server.start();
    }
}
