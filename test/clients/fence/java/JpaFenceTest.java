import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import jakarta.persistence.CascadeType;
import jakarta.persistence.CollectionTable;
import jakarta.persistence.ElementCollection;
import jakarta.persistence.Embeddable;
import jakarta.persistence.Entity;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import jakarta.persistence.Id;
import jakarta.persistence.JoinColumn;
import jakarta.persistence.ManyToOne;
import jakarta.persistence.OneToMany;
import jakarta.persistence.Table;
import jakarta.persistence.Version;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.logging.Logger;
import javax.sql.DataSource;
import org.hibernate.Session;
import org.hibernate.annotations.DynamicUpdate;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.springframework.dao.OptimisticLockingFailureException;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;
import org.springframework.orm.jpa.persistenceunit.PersistenceManagedTypes;
import org.springframework.orm.jpa.vendor.HibernateJpaVendorAdapter;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;
import tenure.Hold;

/** Tests the fence with a persistence context that outlives its transactions, as under Spring's open-in-view. */
final class JpaFenceTest extends DatabaseTest {
    @Entity(name = "account")
    public static class Account {
        @Id int id;
        int balance;
        String note;
        Address address;
        @ManyToOne Account parent;
        @ElementCollection @CollectionTable(name = "tag", joinColumns = @JoinColumn(name = "id")) Set<String> tags;
        @OneToMany(mappedBy = "parent", cascade = CascadeType.ALL) List<Account> children = new ArrayList<>();
    }

    @Embeddable
    public static class Address {
        String city;
    }

    @Entity(name = "Dynamic")
    @Table(name = "account")
    @DynamicUpdate
    public static class Dynamic {
        @Id int id;
        int balance;
        @ManyToOne Dynamic parent;
    }

    @Entity(name = "versioned")
    public static class Versioned {
        @Id int id;
        int balance;
        @Version int version;
    }

    private static final DataSource SOURCE = new DriverManagerDataSource(URL);
    private static EntityManagerFactory factory;

    private EntityManager entities;

    @BeforeAll
    static void createFactory() {
        LocalContainerEntityManagerFactoryBean bean = new LocalContainerEntityManagerFactoryBean();
        bean.setDataSource(SOURCE);
        bean.setJpaVendorAdapter(new HibernateJpaVendorAdapter());
        bean.setManagedTypes(PersistenceManagedTypes.of(
                Account.class.getName(), Dynamic.class.getName(), Versioned.class.getName()));
        bean.afterPropertiesSet();
        factory = bean.getObject();
    }

    @AfterAll
    static void closeFactory() {
        factory.close();
    }

    @BeforeEach
    void createAccounts() throws Exception {
        execute(observer, "DROP TABLE IF EXISTS account, tag, versioned");
        execute(observer, "CREATE TABLE tag (id INT, tags VARCHAR(9))");
        execute(observer,
                "CREATE TABLE account (id INT PRIMARY KEY, balance INT, parent_id INT, note TEXT, city TEXT)");
        execute(observer, "INSERT INTO account (id, balance, parent_id) VALUES (1, 0, NULL), (2, 0, NULL), (3, 0, 2)");
        entities = factory.createEntityManager();
    }

    @Test
    void refreshesEntitiesFromBeforeEachHoldAndKeepsThemManaged() throws Exception {
        try (EntityManager view = entities) {
            Account early = view.find(Account.class, 1);
            for (int i = 0; i < 2; i++) {
                execute(observer, "UPDATE account SET balance = balance + 10 WHERE id = 1");
                fenced(() -> early.balance++);
            }
        }
        assertEquals("22", balanceOf(1));
    }

    @Test
    void refreshesCollectionsAndForgetsDeletedRows() throws Exception {
        try (EntityManager view = entities) {
            view.find(Account.class, 1);
            assertEquals(1, view.find(Account.class, 2).children.size());
            execute(observer, "DELETE FROM account WHERE id = 1");
            execute(observer, "INSERT INTO account (id, balance, parent_id) VALUES (4, 0, 2)");
            fenced(() -> {
                assertNull(view.find(Account.class, 1));
                assertEquals(2, view.find(Account.class, 2).children.size());
            });
            execute(observer, "DELETE FROM account WHERE id = 3");
            fenced(() -> assertEquals(1, view.find(Account.class, 2).children.size()));
        }
    }

    @Test
    void refreshesACollectionFromBeforeJoinAndSavesItsChanges() throws Exception {
        try (EntityManager view = entities) {
            Account account = view.find(Account.class, 2);
            List<Account> children = account.children;
            Set<String> tags = account.tags;
            assertEquals(1, children.size());
            for (int id : List.of(4, 6)) {
                execute(observer, "INSERT INTO account (id, balance, parent_id) VALUES (" + id + ", 0, 2)");
                execute(observer, "INSERT INTO tag VALUES (2, 'old" + id + "')");
                fenced(() -> {
                    assertSame(children, account.children);
                    assertEquals(id - 2, children.size());
                    Account child = new Account();
                    child.id = id + 1;
                    child.parent = account;
                    children.add(child);
                    assertTrue(tags.remove("old" + id) && tags.add("new" + id));
                });
            }
        }
        assertEquals("5", query(observer, "SELECT count(*) FROM account WHERE parent_id = 2"));
        assertEquals("new4new6", query(observer, "SELECT concat(min(tags), max(tags)) FROM tag"));
    }

    @Test
    void keepsAnEmbeddedObjectUnlessItIsOutdated() throws Exception {
        execute(observer, "UPDATE account SET city = 'a'");
        try (EntityManager view = entities) {
            Account account = view.find(Account.class, 1);
            Address address = account.address;
            fenced(() -> address.city += "b");
            execute(observer, "UPDATE account SET city = concat(city, 'c')");
            fenced(() -> account.address.city += "d");
        }
        assertEquals("abcd", query(observer, "SELECT city FROM account WHERE id = 1"));
    }

    @Test
    void keepsTheProtectionOfAVersion() throws Exception {
        execute(observer, "CREATE TABLE versioned (id INT PRIMARY KEY, balance INT, version INT)");
        execute(observer, "INSERT INTO versioned VALUES (1, 0, 0)");
        try (EntityManager view = entities) {
            Versioned account = view.find(Versioned.class, 1);
            int increased = account.balance + 1;
            execute(observer, "UPDATE versioned SET balance = 10, version = 1");
            fenced(() -> assertEquals(10, account.balance));
            assertThrows(OptimisticLockingFailureException.class, () -> fenced(() -> account.balance = increased));
        }
        assertEquals("10", query(observer, "SELECT balance FROM versioned"));
    }

    @Test
    void savesAnEarlierChangeOnlyIfItsColumnIsUnchanged() throws Exception {
        try (EntityManager view = entities) {
            Account account = view.find(Account.class, 3);
            account.balance = 1;
            fenced(() -> {});
            assertEquals("1", balanceOf(3));
            account.balance++;
            execute(observer, "UPDATE account SET balance = 10 WHERE id = 3");
            assertRefused("open-in-view=false", () -> fenced(() -> {}));
        }
        assertEquals("10", balanceOf(3));
    }

    @Test
    void savesAnEarlierChangeWithoutUndoingThatOfAnotherColumn() throws Exception {
        try (EntityManager view = entities) {
            Account account = view.find(Account.class, 1);
            account.note = "paid";
            view.find(Dynamic.class, 3).balance = 5;
            execute(observer, "UPDATE account SET balance = 10 WHERE id = 1");
            execute(observer, "UPDATE account SET parent_id = NULL WHERE id = 3");
            fenced(() -> account.balance++);
            account.note = "late";
            execute(observer, "UPDATE account SET parent_id = 2 WHERE id = 1");
            assertRefused("modified before join", () -> fenced(() -> {}));
        }
        assertEquals("11paid2", query(observer, "SELECT concat(balance, note, parent_id) FROM account WHERE id = 1"));
        assertEquals("5", query(observer, "SELECT balance FROM account WHERE id = 3 AND parent_id IS NULL"));
    }

    @Test
    void warnsInsideDoWork() throws Exception {
        List<String> messages = new ArrayList<>();
        Logger logger = Logger.getLogger("tenure");
        logger.setFilter(record -> !messages.add(record.getMessage()));
        try (EntityManager view = entities; Hold hold = acquire(LOCK)) {
            view.getTransaction().begin();
            view.unwrap(Session.class).doWork(connection -> fence.transaction(connection, hold, () -> null));
            view.getTransaction().commit();
        } finally {
            logger.setFilter(null);
        }
        assertTrue(messages.toString().contains("doWork"), messages.toString());
    }

    private void fenced(Runnable work) throws InterruptedException {
        TransactionSynchronizationManager.bindResource(factory, new EntityManagerHolder(entities));
        try (Hold hold = acquire(LOCK)) {
            new TransactionTemplate(new JpaTransactionManager(factory)).executeWithoutResult(status -> {
                fence.join(SOURCE, hold);
                work.run();
            });
        } finally {
            TransactionSynchronizationManager.unbindResource(factory);
        }
    }

    private String balanceOf(int id) throws Exception {
        return query(observer, "SELECT balance FROM account WHERE id = " + id);
    }
}
