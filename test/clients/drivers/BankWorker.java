import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.Scanner;
import tenure.Fence;
import tenure.FenceException;
import tenure.Hold;
import tenure.TenureLock;

/** The Java worker of the bank test. ../../bank/worker-process.ts describes the protocol. */
final class BankWorker {
    private static final String BANK = System.getenv("BANK");
    private static final Scanner INPUT = new Scanner(System.in);

    private BankWorker() {}

    public static void main(String[] args) throws SQLException {
        Fence fence = new Fence(BANK, Duration.ofSeconds(Long.parseLong(System.getenv("IDLE_SECONDS"))));
        String address = "//127.0.0.1:" + System.getenv("DATABASE_PORT");
        String url = System.getenv("DATABASE").equals("PostgreSQL")
                ? "jdbc:postgresql:" + address + "/postgres?user=postgres&sslmode=disable"
                : "jdbc:mariadb:" + address + "/test?user=root&sslMode=disable";
        while (true) {
            Connection connection = DriverManager.getConnection(url);
            try (connection) {
                while (true) work(fence, connection);
            } catch (Exception e) {
                String outcome = e instanceof FenceException ? "misused " : "failed ";
                System.out.println(outcome + e.toString().replace('\n', ' '));
            }
        }
    }

    private static int reach(String point) {
        System.out.println(point);
        if (!INPUT.hasNextLine()) Runtime.getRuntime().halt(0);
        return Integer.parseInt(INPUT.nextLine());
    }

    private static void work(Fence fence, Connection connection) throws Exception {
        reach("idle");
        // Without the interrupt, only the fence can stop a former holder.
        try (Hold hold = new TenureLock("account").interruptOnLoss(false).acquire()) {
            for (int count = 0; count < 2; count++) {
                reach("locked");
                fence.transaction(connection, hold, () -> deposit(connection));
                reach("committed");
            }
        }
    }

    private static int deposit(Connection connection) throws SQLException {
        reach("begun");
        try (Statement statement = connection.createStatement();
                ResultSet row = statement.executeQuery("SELECT COALESCE(MAX(balance), 0) FROM " + BANK)) {
            row.next();
            int balance = row.getInt(1) + 1;
            statement.executeUpdate("INSERT INTO " + BANK + " VALUES (" + reach("read") + ", " + balance + ")");
            reach("written");
            return balance;
        }
    }
}
