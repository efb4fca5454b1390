import jakarta.persistence.Entity;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import jakarta.persistence.Id;
import jakarta.persistence.PersistenceConfiguration;
import jakarta.persistence.Table;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.util.Objects;
import java.util.Scanner;
import tenure.Hold;
import tenure.TenureLock;

/** A worker that deposits in a JPA transaction. ../worker-process.ts describes the protocol. */
final class JpaWorker {
    private static final String SCOPE = System.getenv().getOrDefault("FENCE_SCOPE", "billing");
    private static final Scanner INPUT = new Scanner(System.in);

    @Entity(name = "Entry")
    @Table(name = "billing")
    static class Entry {
        @Id int id;
        int balance;
    }

    private JpaWorker() {}

    public static void main(String[] args) {
        String url = "jdbc:postgresql://127.0.0.1:" + System.getenv("DATABASE_PORT")
                + "/postgres?user=postgres&sslmode=disable&options="
                + URLEncoder.encode(System.getenv("PGOPTIONS"), StandardCharsets.UTF_8);
        var configuration = new PersistenceConfiguration("bank")
                .managedClass(Entry.class)
                .property(PersistenceConfiguration.JDBC_URL, url);
        while (true) {
            // Hibernate's own pool would reuse a connection that the idle timeout has closed.
            try (EntityManagerFactory factory = configuration.createEntityManagerFactory()) {
                workUntilFailure(factory);
            }
        }
    }

    private static void workUntilFailure(EntityManagerFactory factory) {
        while (true) {
            reach("idle");
            // Without the interrupt, only the fence can stop a former holder.
            try (Hold hold = new TenureLock("account").interruptOnLoss(false).acquire()) {
                for (int count = 0; count < 2; count++) {
                    reach("locked");
                    factory.runInTransaction(entityManager -> deposit(entityManager, hold));
                    reach("committed");
                }
            } catch (Exception e) {
                System.out.println("failed " + e.toString().replace('\n', ' '));
                return;
            }
        }
    }

    private static void deposit(EntityManager entityManager, Hold hold) {
        // [readme]
        entityManager.createNativeQuery("SELECT tenure_fence(?1, ?2, ?3)").setParameter(1, SCOPE)
                .setParameter(2, Objects.toString(hold.name(), "")).setParameter(3, hold.token()).getSingleResult();
        // [/readme]
        reach("begun");
        Entry entry = new Entry();
        String highest = "SELECT coalesce(max(balance), 0) FROM Entry";
        entry.balance = entityManager.createQuery(highest, Integer.class).getSingleResult() + 1;
        entry.id = reach("read");
        entityManager.persist(entry);
        // The entry is flushed by the commit.
        reach("written");
    }

    private static int reach(String point) {
        System.out.println(point);
        if (!INPUT.hasNextLine()) Runtime.getRuntime().halt(0);
        return Integer.parseInt(INPUT.nextLine());
    }
}
