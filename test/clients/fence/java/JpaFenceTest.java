import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import jakarta.persistence.AttributeConverter;
import jakarta.persistence.CascadeType;
import jakarta.persistence.CollectionTable;
import jakarta.persistence.Column;
import jakarta.persistence.Convert;
import jakarta.persistence.ElementCollection;
import jakarta.persistence.Embeddable;
import jakarta.persistence.Entity;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import jakarta.persistence.Id;
import jakarta.persistence.IdClass;
import jakarta.persistence.JoinColumn;
import jakarta.persistence.ManyToOne;
import jakarta.persistence.OneToMany;
import jakarta.persistence.OneToOne;
import jakarta.persistence.OrderColumn;
import jakarta.persistence.PostLoad;
import jakarta.persistence.Table;
import jakarta.persistence.Transient;
import jakarta.persistence.Version;
import java.lang.reflect.Proxy;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Consumer;
import java.util.logging.Level;
import javax.sql.DataSource;
import org.hibernate.FlushMode;
import org.hibernate.Hibernate;
import org.hibernate.Session;
import org.hibernate.SessionFactory;
import org.hibernate.annotations.DynamicUpdate;
import org.hibernate.fake.PublicSession;
import org.hibernate.stat.Statistics;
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
        @OneToMany(mappedBy = "parent", cascade = CascadeType.ALL, orphanRemoval = true)
        List<Account> children = new ArrayList<>();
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
        String note;
        @ManyToOne(cascade = CascadeType.ALL) Dynamic parent;
    }

    /** Its ID is null until it is saved. */
    @Entity(name = "Node")
    @Table(name = "account")
    public static class Node {
        @Id Integer id;
        @ManyToOne Node parent;
    }

    /** The result of a native query, which has no table. */
    @Entity(name = "summary")
    public static class Summary {
        @Id int id;
        long total;
    }

    @Entity(name = "document")
    public static class Document {
        @Id int id;
        Instant saved;
        @Convert(converter = TextConverter.class) StringBuilder body;
        @Transient int length;
        @ElementCollection @CollectionTable(name = "line", joinColumns = @JoinColumn(name = "id"))
        List<Address> bag;
        @ElementCollection @CollectionTable(name = "step", joinColumns = @JoinColumn(name = "id"))
        @OrderColumn(name = "place") List<String> steps;
        @ElementCollection @CollectionTable(name = "total", joinColumns = @JoinColumn(name = "id"))
        Map<String, Integer> totals;

        @PostLoad
        void measure() {
            length = body.length();
        }
    }

    /** A StringBuilder is mutable, and does not define equals. */
    public static class TextConverter implements AttributeConverter<StringBuilder, String> {
        @Override
        public String convertToDatabaseColumn(StringBuilder value) {
            return value == null ? null : value.toString();
        }

        @Override
        public StringBuilder convertToEntityAttribute(String value) {
            return value == null ? null : new StringBuilder(value);
        }
    }

    @Entity(name = "versioned")
    public static class Versioned {
        @Id int id;
        int balance;
        @Version int version;
    }

    @Entity(name = "Customer")
    @Table(name = "versioned")
    public static class Customer {
        @Id int id;
        @Version int version;
        @OneToOne(mappedBy = "customer", cascade = CascadeType.ALL, orphanRemoval = true) Profile profile;
    }

    @Entity(name = "Profile")
    @Table(name = "account")
    public static class Profile {
        @Id int id;
        @ManyToOne @JoinColumn(name = "parent_id") Customer editor;
        @OneToOne @JoinColumn(name = "balance") Customer customer;
    }

    @Entity(name = "Subscriber")
    @Table(name = "versioned")
    public static class Subscriber {
        @Id int id;
        Wallet wallet;
    }

    @Embeddable
    public static class Wallet {
        Integer version;
        @OneToOne(mappedBy = "subscriber", cascade = CascadeType.ALL, orphanRemoval = true) Card card;
    }

    @Entity(name = "Card")
    @Table(name = "account")
    public static class Card {
        @Id int id;
        String note;
        @Column(name = "balance") int subscriberId;
        @OneToOne @JoinColumn(name = "balance", insertable = false, updatable = false) Subscriber subscriber;
    }

    @Entity(name = "keyed")
    @IdClass(Key.class)
    public static class Keyed {
        @Id int id;
        @Id int part;
        String note;
    }

    public record Key(int id, int part) {}

    /** Its hash code depends on a mutable field, as with Lombok's {@code @Data}. */
    @Entity(name = "Hashed")
    @Table(name = "account")
    public static class Hashed {
        @Id int id;
        int balance;
        @OneToMany @JoinColumn(name = "parent_id") Set<Hashed> children;

        @Override
        public boolean equals(Object other) {
            return other instanceof Hashed hashed && id == hashed.id && balance == hashed.balance;
        }

        @Override
        public int hashCode() {
            return Objects.hash(id, balance);
        }
    }

    private static final DataSource SOURCE = new DriverManagerDataSource(URL);
    private static EntityManagerFactory factory;
    /** Covers all tests, because a warning is logged only once. */
    private static CapturedLog log;

    private EntityManager entities;

    @BeforeAll
    static void createFactory() {
        log = new CapturedLog();
        LocalContainerEntityManagerFactoryBean bean = new LocalContainerEntityManagerFactoryBean();
        bean.setDataSource(SOURCE);
        bean.setJpaVendorAdapter(new HibernateJpaVendorAdapter());
        bean.setManagedTypes(PersistenceManagedTypes.of(Account.class.getName(), Dynamic.class.getName(),
                Versioned.class.getName(), Summary.class.getName(), Document.class.getName(), Node.class.getName(),
                Customer.class.getName(), Profile.class.getName(), Hashed.class.getName(), Keyed.class.getName(),
                Subscriber.class.getName(), Card.class.getName()));
        bean.setJpaPropertyMap(Map.of("hibernate.generate_statistics", true, "hibernate.session.events.log", false));
        bean.afterPropertiesSet();
        factory = bean.getObject();
    }

    @AfterAll
    static void closeFactory() {
        factory.close();
        log.close();
    }

    @BeforeEach
    void createAccounts() throws Exception {
        execute(observer, "DROP TABLE IF EXISTS account, tag, versioned, document, line, step, total, summary, keyed");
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
    void refreshesAnEmbeddedObjectInPlace() throws Exception {
        execute(observer, "UPDATE account SET city = 'a'");
        try (EntityManager view = entities) {
            Account account = view.find(Account.class, 1);
            Address address = account.address;
            fenced(() -> address.city += "b");
            execute(observer, "UPDATE account SET city = concat(city, 'c')");
            fenced(() -> address.city += "d");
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
            fenced(() -> {});
        }
        assertEquals("11late2", query(observer, "SELECT concat(balance, note, parent_id) FROM account WHERE id = 1"));
        assertEquals("5", query(observer, "SELECT balance FROM account WHERE id = 3 AND parent_id IS NULL"));
    }

    @Test
    void savesRemovalsThroughAnIteratorFromBeforeJoin() throws Exception {
        execute(observer, "UPDATE account SET parent_id = 2 WHERE id = 1");
        try (EntityManager view = entities) {
            for (Iterator<Account> each = view.find(Account.class, 2).children.iterator(); each.hasNext(); ) {
                each.next();
                fenced(each::remove);
            }
        }
        assertEquals("1", query(observer, "SELECT count(*) FROM account"));
    }

    @Test
    void continuesALoopOverACollectionThatAnotherTransactionChanges() throws Exception {
        execute(observer, "UPDATE account SET parent_id = 2 WHERE id = 1");
        try (EntityManager view = entities) {
            for (Account child : view.find(Account.class, 2).children) {
                execute(observer, "INSERT INTO account (id, balance, parent_id) VALUES (1" + child.id + ", 0, 2)");
                fenced(() -> child.balance++);
            }
        }
        assertEquals("2", query(observer, "SELECT sum(balance) FROM account"));
    }

    @Test
    void refusesARemovalThroughAnIteratorOverOutdatedElements() throws Exception {
        execute(observer, "INSERT INTO tag VALUES (2, 'a')");
        try (EntityManager view = entities) {
            for (boolean isSet : new boolean[] {true, false}) {
                Account account = view.find(Account.class, 2);
                Iterator<?> each = (isSet ? account.tags : account.children).iterator();
                each.next();
                execute(observer,
                        isSet ? "INSERT INTO tag VALUES (2, 'b')" : "UPDATE account SET parent_id = 2 WHERE id = 1");
                assertRefused("through a reference from before join", () -> fenced(each::remove));
            }
        }
    }

    @Test
    void savesAnEarlierChangeOfAnEntityWithAnEmbeddedValue() throws Exception {
        execute(observer, "UPDATE account SET city = 'a'");
        try (EntityManager view = entities) {
            Account account = view.find(Account.class, 1);
            account.note = "paid";
            fenced(() -> account.balance++);
            account.note += "!";
            execute(observer, "UPDATE account SET balance = 10, city = 'b'");
            fenced(() -> account.balance++);
        }
        assertEquals("11paid!b", query(observer, "SELECT concat(balance, note, city) FROM account WHERE id = 1"));
    }

    @Test
    void letsTheLastWriterOfADynamicColumnWinUnlessItIsANumber() throws Exception {
        try (EntityManager view = entities) {
            Dynamic account = view.find(Dynamic.class, 1);
            account.note = "now";
            execute(observer, "UPDATE account SET note = 'earlier'");
            fenced(() -> {});
            account.balance++;
            execute(observer, "UPDATE account SET balance = 1");
            assertRefused("balance was modified before join", () -> fenced(() -> {}));
        }
        assertEquals("1now", query(observer, "SELECT concat(balance, note) FROM account WHERE id = 1"));
    }

    @Test
    void savesAReturnToTheLoadedValueAfterBothSidesHaveChangedIt() throws Exception {
        execute(observer, "UPDATE account SET note = 'a', city = 'a'");
        try (EntityManager view = entities) {
            Account account = view.find(Account.class, 1);
            Dynamic dynamic = view.find(Dynamic.class, 2);
            account.address.city = "b";
            dynamic.note = "c";
            execute(observer, "UPDATE account SET city = 'b' WHERE id = 1");
            execute(observer, "UPDATE account SET note = 'b' WHERE id = 2");
            fenced(() -> account.address.city = dynamic.note = "a");
        }
        assertEquals("aa", query(observer, "SELECT concat(max(note), max(city)) FROM account"));
    }

    @Test
    void letsTheApplicationDiscardAnEarlierChangeUntilItIsFlushed() throws Exception {
        try (EntityManager view = entities) {
            Account account = view.find(Account.class, 1);
            for (int deposit : List.of(0, 100)) {
                account.balance += 5;
                execute(observer, "UPDATE account SET balance = balance + " + deposit);
                fenced(() -> {
                    view.refresh(account);
                    account.balance += 10;
                });
            }
            account.balance += 5;
            execute(observer, "UPDATE account SET balance = balance + 1");
            assertRefused("modified before join", () -> fenced(() -> {
                view.flush();
                view.clear();
            }));
        }
        assertEquals("121", balanceOf(1));
    }

    @Test
    void refusesToDropAnEarlierChangeWhenTheSessionIsCleared() throws Exception {
        try (EntityManager view = entities) {
            view.find(Account.class, 1).balance += 5;
            assertRefused("To keep the change, flush", () -> fenced(view::clear));
            view.find(Account.class, 1).balance += 10;
            fenced(() -> {
                view.flush();
                view.clear();
            });
            Account merged = view.find(Account.class, 1);
            merged.balance += 100;
            fenced(() -> {
                view.clear();
                view.merge(merged);
            });
            Account discarded = view.find(Account.class, 1);
            discarded.balance += 5;
            fenced(() -> {
                view.refresh(discarded);
                view.clear();
            });
        }
        assertEquals("110", balanceOf(1));
    }

    @Test
    void savesAnEarlierReferenceToAnEntityThatIsPersistedAfterJoin() throws Exception {
        try (EntityManager view = entities) {
            Node parent = new Node();
            view.find(Node.class, 1).parent = parent;
            fenced(() -> {
                parent.id = 4;
                view.persist(parent);
            });
        }
        assertEquals("4", query(observer, "SELECT parent_id FROM account WHERE id = 1"));
    }

    @Test
    void acceptsAMergeOrRefreshOfAConvertedValueOrAReplacedCollection() throws Exception {
        try (EntityManager view = entities) {
            Document merged = loadDocument(view);
            merged.saved = Instant.ofEpochSecond(1_000_000);
            merged.steps = new ArrayList<>(List.of("b"));
            fenced(() -> {
                view.clear();
                view.merge(merged).totals.put("a", 1);
            });
            Document discarded = view.find(Document.class, 1);
            discarded.steps = new ArrayList<>(List.of("c"));
            fenced(() -> {
                view.refresh(discarded);
                view.clear();
            });
        }
        assertEquals("b1", query(observer, "SELECT concat(steps, totals) FROM step, total"));
    }

    @Test
    void acceptsAClearThatDropsNoEarlierChange() throws Exception {
        try (EntityManager view = entities) {
            loadDocument(view);
            fenced(view::clear);
            view.find(Account.class, 1).balance += 5;
            fenced(() -> {
                view.createQuery("UPDATE account SET balance = balance + 10").executeUpdate();
                view.clear();
            });
            Account proxy = view.getReference(Account.class, 1);
            Account account = (Account) Hibernate.unproxy(proxy);
            account.balance += 100;
            fenced(() -> {
                view.clear();
                view.merge(proxy).note = "merged";
            });
            view.find(Account.class, 3).balance++;
            fenced(() -> {
                view.clear();
                view.remove(view.find(Account.class, 3));
            });
            view.find(Account.class, 2).balance++;
            assertThrows(IllegalStateException.class, () -> fenced(() -> {
                throw new IllegalStateException();
            }));
            fenced(view::clear);
        }
        assertEquals("125", query(observer, "SELECT sum(balance) FROM account"));
    }

    @Test
    void acceptsAClearAfterTheHashCodeOfAnElementHasChanged() throws Exception {
        try (EntityManager view = entities) {
            Hashed child = view.find(Hashed.class, 2).children.iterator().next();
            fenced(() -> child.balance++);
            fenced(view::clear);
        }
        assertEquals("1", balanceOf(3));
    }

    @Test
    void refusesToDropAChangeOfAnInverseOneToOneOnlyUntilItIsSaved() throws Exception {
        execute(observer, "CREATE TABLE versioned (id INT PRIMARY KEY, version INT)");
        execute(observer, "INSERT INTO versioned VALUES (1, 0)");
        try (EntityManager view = entities) {
            Runnable add = () -> addProfile(view.find(Customer.class, 1), 4);
            Runnable remove = () -> view.find(Customer.class, 1).profile = null;
            for (Runnable change : List.of(add, remove)) {
                assertDropRefused(change, view::clear);
                fenced(change);
                assertEquals(change == add ? "1" : null, balanceOf(4));
                fenced(view::clear);
            }
        }
    }

    /** Hibernate's loaded value of the property stays outdated after this session has saved a change. */
    @Test
    void followsAnInverseOneToOneThatAnotherTransactionChanges() throws Exception {
        List<Consumer<Customer>> changes = List.of(customer -> {}, customer -> customer.profile = null,
                customer -> addProfile(customer, 6));
        for (int own = 0; own < changes.size(); own++) {
            for (boolean hasProfile : List.of(false, true)) {
                for (Integer other : Arrays.asList(null, 5)) {
                    Consumer<Customer> change = changes.get(own);
                    String scenario = "change " + own + ", " + hasProfile + ", " + other;
                    Customer customer = loadCustomer(hasProfile);
                    fenced(() -> change.accept(customer));
                    execute(observer, "DELETE FROM account");
                    if (other != null) execute(observer, "INSERT INTO account (id, balance) VALUES (5, 1)");
                    fenced(() -> assertEquals(other, customer.profile == null ? null : customer.profile.id, scenario));
                    assertEquals(other == null ? "0" : "5", sumOfProfileIds(), scenario);
                    fenced(() -> customer.profile = null);
                    assertEquals("0", sumOfProfileIds(), scenario);
                }
            }
        }
        entities.close();
    }

    @Test
    void savesAnEarlierChangeOfAnInverseOneToOne() throws Exception {
        try (EntityManager view = entities) {
            List<Consumer<Customer>> removals = List.of(customer -> customer.profile = null, customer -> {
                view.remove(customer.profile);
                customer.profile = null;
            }, customer -> {
                customer.profile.customer = null;
                customer.profile = null;
            });
            for (Consumer<Customer> removal : removals) {
                for (boolean isAddedHere : List.of(false, true)) {
                    Customer customer = loadCustomer(!isAddedHere);
                    if (isAddedHere) fenced(() -> addProfile(customer, 4));
                    // Hibernate itself overlooks the orphan if it has not loaded the property since it was added.
                    if (isAddedHere && removal == removals.get(0)) fenced(() -> {});
                    removal.accept(customer);
                    fenced(() -> assertNull(customer.profile));
                    assertEquals("0", sumOfProfileIds());
                }
            }
            for (boolean isPersisted : List.of(false, true)) {
                Customer customer = loadCustomer(true);
                addProfile(customer, 6);
                if (isPersisted) view.persist(customer.profile);
                fenced(() -> assertEquals(6, customer.profile.id));
                assertEquals("6", sumOfProfileIds());
            }
            assertDropRefused(() -> addProfile(view.find(Customer.class, 1), 7), view::clear);
        }
    }

    @Test
    void forgetsADeletedOwnerOfAnInverseOneToOne() throws Exception {
        try (EntityManager view = entities) {
            Customer customer = loadCustomer(false);
            fenced(() -> addProfile(customer, 4));
            execute(observer, "DELETE FROM account");
            execute(observer, "DELETE FROM versioned");
            fenced(() -> assertNull(view.find(Customer.class, 1)));
        }
        assertEquals("0", sumOfProfileIds());
    }

    @Test
    void followsAMovedInverseOneToOneDespiteAnEarlierChangeOfAnotherColumn() throws Exception {
        try (EntityManager view = entities) {
            Customer customer = loadCustomer(true);
            customer.profile.editor = customer;
            execute(observer, "INSERT INTO versioned VALUES (2, 0)");
            execute(observer, "UPDATE account SET balance = 2");
            fenced(() -> assertNull(customer.profile));
            assertEquals(4, view.find(Customer.class, 2).profile.id);
        }
        assertEquals("21", query(observer, "SELECT concat(balance, parent_id) FROM account"));
    }

    @Test
    void followsAnInverseOneToOneThatIsMovedByItsIdDespiteAnEarlierChange() throws Exception {
        try (EntityManager view = entities) {
            Subscriber subscriber = loadSubscriber();
            subscriber.wallet.card.note = "kept";
            execute(observer, "INSERT INTO versioned VALUES (2, 0)");
            execute(observer, "UPDATE account SET balance = 2");
            fenced(() -> assertNull(subscriber.wallet.card));
            assertEquals(4, view.find(Subscriber.class, 2).wallet.card.id);
        }
        assertEquals("2kept", query(observer, "SELECT max(concat(balance, note)) FROM account"));
    }

    @Test
    void followsAReplacedInverseOneToOneInAnEmbeddedObject() throws Exception {
        try (EntityManager view = entities) {
            Wallet wallet = loadSubscriber().wallet;
            execute(observer, "UPDATE account SET id = 5");
            fenced(() -> assertEquals(5, wallet.card.id));
            fenced(() -> {
                view.remove(wallet.card);
                wallet.card = null;
            });
            execute(observer, "INSERT INTO account (id, balance) VALUES (6, 1)");
            fenced(() -> assertEquals(6, wallet.card.id));
        }
        assertEquals("6", sumOfProfileIds());
    }

    @Test
    void followsAnInverseOneToOneInAnEmbeddedObjectThatLoadsAsNull() throws Exception {
        try (EntityManager view = entities) {
            loadCustomer(false);
            view.clear();
            execute(observer, "UPDATE versioned SET version = NULL");
            Subscriber subscriber = view.find(Subscriber.class, 1);
            fenced(() -> addCard(subscriber, 4));
            fenced(() -> assertEquals(4, subscriber.wallet.card.id));
            execute(observer, "DELETE FROM account");
            fenced(() -> assertNull(subscriber.wallet.card));
        }
        assertEquals("0", sumOfProfileIds());
    }

    @Test
    void forgetsADeletedOwnerOfAnEmbeddedInverseOneToOne() throws Exception {
        try (EntityManager view = entities) {
            loadCustomer(false);
            fenced(() -> addCard(view.find(Subscriber.class, 1), 4));
            execute(observer, "DELETE FROM account");
            execute(observer, "DELETE FROM versioned");
            fenced(() -> assertNull(view.find(Subscriber.class, 1)));
        }
        assertEquals("0", sumOfProfileIds());
    }

    @Test
    void savesTheNewInverseOneToOneOfAReadOnlyEntity() throws Exception {
        try (EntityManager view = entities) {
            Customer customer = loadCustomer(false);
            view.unwrap(Session.class).setReadOnly(customer, true);
            addProfile(customer, 4);
            fenced(() -> {});
        }
        assertEquals("4", sumOfProfileIds());
    }

    private static void addCard(Subscriber subscriber, int id) {
        if (subscriber.wallet == null) subscriber.wallet = new Wallet();
        subscriber.wallet.card = new Card();
        subscriber.wallet.card.id = id;
        subscriber.wallet.card.subscriber = subscriber;
        subscriber.wallet.card.subscriberId = subscriber.id;
    }

    private Subscriber loadSubscriber() throws Exception {
        loadCustomer(true);
        entities.clear();
        return entities.find(Subscriber.class, 1);
    }

    @Test
    void forgetsADeletedEntityWithAnIdClass() throws Exception {
        execute(observer, "CREATE TABLE keyed (id INT, part INT, note TEXT)");
        execute(observer, "INSERT INTO keyed VALUES (1, 0, NULL)");
        try (EntityManager view = entities) {
            assertEquals(1, view.find(Keyed.class, new Key(1, 0)).id);
            execute(observer, "DELETE FROM keyed");
            fenced(() -> assertNull(view.find(Keyed.class, new Key(1, 0))));
        }
    }

    private Customer loadCustomer(boolean hasProfile) throws Exception {
        entities.clear();
        execute(observer, "CREATE TABLE IF NOT EXISTS versioned (id INT PRIMARY KEY, version INT)");
        execute(observer, "DELETE FROM versioned");
        execute(observer, "DELETE FROM account");
        execute(observer, "INSERT INTO versioned VALUES (1, 0)");
        if (hasProfile) execute(observer, "INSERT INTO account (id, balance) VALUES (4, 1)");
        return entities.find(Customer.class, 1);
    }

    private static void addProfile(Customer customer, int id) {
        customer.profile = new Profile();
        customer.profile.id = id;
        customer.profile.customer = customer;
    }

    private String sumOfProfileIds() throws Exception {
        return query(observer, "SELECT coalesce(sum(id), 0) FROM account WHERE balance = 1");
    }

    @Test
    void doesNotMistakeALaterWriteOrAnUnsavedMergeForTheEarlierChange() throws Exception {
        try (EntityManager view = entities) {
            assertDropRefused(() -> view.find(Account.class, 1).balance += 5, () -> {
                view.clear();
                view.find(Account.class, 1).balance += 10;
            });
            Account account = view.find(Account.class, 1);
            assertDropRefused(() -> account.balance += 5, () -> {
                view.clear();
                view.merge(account);
                view.clear();
            });
        }
        assertEquals("0", balanceOf(1));
    }

    @Test
    void refusesToDropAnEarlierChangeOfACollection() throws Exception {
        try (EntityManager view = entities) {
            assertDropRefused(() -> view.find(Account.class, 1).tags.add("a"), view::clear);
            assertDropRefused(() -> view.find(Account.class, 1).children.add(new Account()), view::clear);
            assertDropRefused(() -> view.find(Account.class, 2).children.remove(0), view::clear);
            Address address = loadDocument(view).bag.get(0);
            assertDropRefused(() -> address.city = "b", view::clear);
        }
    }

    @Test
    void refusesToDropAnEarlierPersist() throws Exception {
        try (EntityManager view = entities) {
            assertDropRefused(() -> view.persist(new Account()), view::clear);
            view.persist(new Account());
            fenced(() -> {});
        }
        assertEquals("0", balanceOf(0));
    }

    @Test
    void refusesToDropAnEarlierRemoval() throws Exception {
        execute(observer, "CREATE TABLE summary (id INT, total INT)");
        execute(observer, "INSERT INTO summary VALUES (1, 0)");
        try (EntityManager view = entities) {
            for (Class<?> type : List.of(Account.class, Summary.class)) {
                assertDropRefused(() -> view.remove(view.getReference(type, 1)), view::clear);
                view.remove(view.getReference(type, 1));
                fenced(() -> {
                    view.flush();
                    view.clear();
                });
                assertNull(view.find(type, 1));
            }
        }
    }

    @Test
    void refusesToDropOrMergeAnEarlierChangeThatConflicts() throws Exception {
        try (EntityManager view = entities) {
            view.find(Account.class, 1).balance += 5;
            execute(observer, "UPDATE account SET balance = 10");
            assertDropRefused(() -> {}, view::clear);
            Account account = view.find(Account.class, 1);
            account.balance += 5;
            execute(observer, "UPDATE account SET balance = 20");
            assertRefused("another transaction has changed it", () -> fenced(() -> {
                view.clear();
                view.merge(account);
            }));
        }
        assertEquals("20", balanceOf(1));
    }

    @Test
    void refusesToDropAnEarlierChangeOfAnEntityThatBecomesReadOnly() throws Exception {
        try (EntityManager view = entities) {
            Account account = view.find(Account.class, 1);
            assertDropRefused(() -> account.balance++, () -> {
                view.unwrap(Session.class).setReadOnly(account, true);
                view.flush();
            });
        }
    }

    @Test
    void refusesToLeaveAnEarlierChangeUnsavedInManualFlushMode() throws Exception {
        try (EntityManager view = entities) {
            // Spring replaces this mode when a transaction begins.
            Runnable setManual = () -> view.unwrap(Session.class).setHibernateFlushMode(FlushMode.MANUAL);
            assertDropRefused(() -> view.find(Account.class, 1).balance += 5, setManual);
            view.find(Account.class, 1).balance += 10;
            fenced(() -> {
                setManual.run();
                view.flush();
            });
        }
        assertEquals("10", balanceOf(1));
    }

    @Test
    void skipsAnEntityWithoutATable() throws Exception {
        try (EntityManager view = entities) {
            view.createNativeQuery("SELECT 1 AS id, count(*) AS total FROM account", Summary.class).getSingleResult();
            Account account = view.find(Account.class, 1);
            for (int i = 0; i < 2; i++) {
                execute(observer, "UPDATE account SET balance = balance + 10");
                fenced(() -> account.balance++);
            }
        }
        assertEquals("22", balanceOf(1));
    }

    @Test
    void readsAllEntitiesOfAClassWithOneQuery() throws Exception {
        Statistics statistics = factory.unwrap(SessionFactory.class).getStatistics();
        statistics.clear();
        try (EntityManager view = entities) {
            for (int i = 10; i < 30; i++) {
                int id = i;
                execute(observer, "INSERT INTO account (id, balance) VALUES (" + id + ", 0)");
                fenced(() -> view.find(Dynamic.class, id).balance++);
            }
        }
        assertEquals("20", query(observer, "SELECT sum(balance) FROM account"));
        assertTrue(statistics.getPrepareStatementCount() <= 3 * 20, statistics.toString());
    }

    @Test
    void refusesAChangeOfADeletedEntityAndKeepsItsParentManaged() throws Exception {
        try (EntityManager view = entities) {
            Dynamic child = view.find(Dynamic.class, 3);
            execute(observer, "DELETE FROM account WHERE id = 3");
            fenced(() -> child.parent.balance++);
            assertRefused("had deleted it", () -> fenced(() -> child.balance++));
        }
        assertEquals("1", balanceOf(2));
    }

    @Test
    void refreshesListsMapsAndConvertedValues() throws Exception {
        try (EntityManager view = entities) {
            Document document = loadDocument(view);
            StringBuilder earlier = document.body;
            execute(observer, "UPDATE document SET body = 'ab'");
            execute(observer, "INSERT INTO line VALUES (1, 'b')");
            execute(observer, "UPDATE step SET steps = 'b'");
            execute(observer, "UPDATE total SET totals = 10");
            fenced(() -> {
                assertEquals(2, document.length);
                document.body.append("c");
                document.bag.add(addressIn("c"));
                document.steps.add(document.steps.get(0) + "c");
                document.totals.merge("a", 1, Integer::sum);
            });
            assertRefused("through a reference from before join", () -> fenced(() -> earlier.append("d")));
        }
        assertEquals("abc3bc11", query(observer, "SELECT concat(body, (SELECT count(*) FROM line), "
                + "(SELECT max(steps) FROM step), (SELECT totals FROM total)) FROM document"));
    }

    @Test
    void keepsTheUnchangedElementsOfACollection() throws Exception {
        try (EntityManager view = entities) {
            Address address = loadDocument(view).bag.get(0);
            execute(observer, "INSERT INTO line VALUES (1, 'b')");
            fenced(() -> address.city = "c");
            assertEquals("bc", query(observer, "SELECT concat(min(city), max(city)) FROM line"));
            execute(observer, "UPDATE line SET city = 'd'");
            assertRefused("through a reference from before join", () -> fenced(() -> address.city = "e"));
        }
    }

    @Test
    void doesNotMistakeItsOwnWritesForThoseOfAnotherTransaction() throws Exception {
        try (EntityManager view = entities) {
            Document document = loadDocument(view);
            for (int i = 1; i <= 2; i++) {
                document.saved = Instant.ofEpochSecond(1_000_000 * i, 123_456_789);
                document.body.append(i);
                fenced(() -> {});
            }
        }
        assertEquals("a12", query(observer, "SELECT body FROM document"));
    }

    @Test
    void combinesChangesOfACollectionUnlessHibernateRewritesIt() throws Exception {
        try (EntityManager view = entities) {
            Document document = loadDocument(view);
            document.totals.put("b", 1);
            execute(observer, "UPDATE total SET totals = 10");
            fenced(() -> document.totals.merge("a", 1, Integer::sum));
            document.bag.add(addressIn("b"));
            execute(observer, "INSERT INTO line VALUES (1, 'c')");
            assertRefused("bag was modified before join", () -> fenced(() -> {}));
        }
        assertEquals("12", query(observer, "SELECT sum(totals) FROM total"));
    }

    @Test
    void needsHibernatesInternalsOnlyForEarlierEntities() throws Exception {
        try (EntityManager view = entities) {
            PublicSession session = new PublicSession((Session) view.getDelegate());
            entities = (EntityManager) Proxy.newProxyInstance(getClass().getClassLoader(),
                    new Class<?>[] {EntityManager.class}, (proxy, method, arguments) ->
                            method.getName().equals("getDelegate") ? session : method.invoke(view, arguments));
            fenced(() -> view.find(Account.class, 1).balance++);
            assertRefused("SpringFence.transaction", () -> fenced(() -> view.find(Account.class, 1).balance++));
        }
        assertEquals("1", balanceOf(1));
    }

    @Test
    void warnsOnceOfEarlierEntities() throws Exception {
        try (EntityManager view = entities) {
            for (int id : List.of(1, 2)) {
                view.find(Account.class, id);
                fenced(() -> {});
            }
        }
        assertEquals(1, log.count(Level.WARNING, "in every case. Replace join with SpringFence.transaction"));
    }

    @Test
    void warnsInsideDoWork() throws Exception {
        try (EntityManager view = entities; Hold hold = acquire(LOCK)) {
            view.getTransaction().begin();
            view.unwrap(Session.class).doWork(connection -> fence.transaction(connection, hold, () -> null));
            view.getTransaction().commit();
        }
        assertEquals(1, log.count(Level.WARNING, "doWork"));
    }

    private static Address addressIn(String city) {
        Address address = new Address();
        address.city = city;
        return address;
    }

    private Document loadDocument(EntityManager view) throws Exception {
        execute(observer, "CREATE TABLE document (id INT PRIMARY KEY, saved TIMESTAMP(6) NULL, body TEXT)");
        execute(observer, "CREATE TABLE line (id INT, city TEXT)");
        execute(observer, "CREATE TABLE step (id INT, place INT, steps TEXT)");
        execute(observer, "CREATE TABLE total (id INT, totals_KEY TEXT, totals INT)");
        execute(observer, "INSERT INTO document VALUES (1, NULL, 'a')");
        execute(observer, "INSERT INTO line VALUES (1, 'a')");
        execute(observer, "INSERT INTO step VALUES (1, 0, 'a')");
        execute(observer, "INSERT INTO total VALUES (1, 'a', 0)");
        Document document = view.find(Document.class, 1);
        assertEquals(3, document.bag.size() + document.steps.size() + document.totals.size());
        return document;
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

    private void assertDropRefused(Runnable beforeJoin, Runnable afterJoin) {
        beforeJoin.run();
        assertRefused("the commit would not save", () -> fenced(afterJoin));
    }

    private String balanceOf(int id) throws Exception {
        return query(observer, "SELECT balance FROM account WHERE id = " + id);
    }
}
