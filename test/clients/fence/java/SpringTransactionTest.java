import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.fail;

import jakarta.persistence.Entity;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import jakarta.persistence.Id;
import jakarta.persistence.Table;
import java.util.ArrayList;
import java.util.List;
import javax.sql.DataSource;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.orm.jpa.EntityManagerHolder;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;
import org.springframework.orm.jpa.SharedEntityManagerCreator;
import org.springframework.orm.jpa.persistenceunit.PersistenceManagedTypes;
import org.springframework.orm.jpa.vendor.HibernateJpaVendorAdapter;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;
import tenure.FenceException;
import tenure.Hold;
import tenure.SupersededException;
import tenure.spring.SpringFence;

/** Tests the transactions that {@link SpringFence} begins. */
class SpringTransactionTest extends DatabaseTest {
    @Entity(name = "Purse")
    @Table(name = "purse")
    public static class Purse {
        @Id int id;
        int balance;
    }

    private final DataSource source = new DriverManagerDataSource(URL);
    private final JdbcTemplate jdbc = new JdbcTemplate(source);
    private final TransactionTemplate template = new TransactionTemplate();
    private final SpringFence spring = new SpringFence(fence, template, source);
    private final SpringFence jdbcFence =
            new SpringFence(fence, new TransactionTemplate(new JdbcTransactionManager(source)), source);
    private EntityManagerFactory factory;
    private EntityManager entities;
    private Hold hold;

    void chooseProvider(LocalContainerEntityManagerFactoryBean bean) {
        bean.setJpaVendorAdapter(new HibernateJpaVendorAdapter());
    }

    @BeforeEach
    void configure() throws Exception {
        execute(observer, "DROP TABLE IF EXISTS purse");
        execute(observer, "CREATE TABLE purse (id INT PRIMARY KEY, balance INT)");
        execute(observer, "INSERT INTO purse VALUES (1, 0)");
        LocalContainerEntityManagerFactoryBean bean = new LocalContainerEntityManagerFactoryBean();
        bean.setDataSource(source);
        bean.setManagedTypes(PersistenceManagedTypes.of(Purse.class.getName()));
        chooseProvider(bean);
        bean.afterPropertiesSet();
        factory = bean.getObject();
        entities = SharedEntityManagerCreator.createSharedEntityManager(factory);
        template.setTransactionManager(new JpaTransactionManager(factory));
        hold = acquire(LOCK);
    }

    @AfterEach
    void close() {
        factory.close();
    }

    @Test
    void readsWhatOthersHaveWritten() throws Exception {
        for (int expected : List.of(11, 22)) {
            entities.find(Purse.class, 1);
            execute(observer, "UPDATE purse SET balance = balance + 10");
            assertEquals(expected, spring.transaction(hold, () -> deposit()));
        }
        assertEquals("22", balance());
    }

    @Test
    void fencesTheConnectionOfBothJpaAndJdbc() throws Exception {
        spring.transaction(hold, "purses", () -> {
            assertEquals(HOUR_AS_SETTING, entities.createNativeQuery(IDLE_TIMEOUT).getSingleResult().toString());
            assertEquals(HOUR_AS_SETTING, jdbc.queryForObject(IDLE_TIMEOUT, String.class));
        });
        assertEquals("purses", query(observer, "SELECT resource FROM tenure_fence"));
    }

    @Test
    void rollsBackIfTheBodyThrows() throws Exception {
        assertThrows(IllegalStateException.class, () -> spring.transaction(hold, () -> {
            deposit();
            entities.flush();
            throw new IllegalStateException();
        }));
        assertEquals("0", balance());
    }

    @Test
    void doesNotRunTheBodyOfASupersededHolder() throws Exception {
        spring.transaction(hold, () -> deposit());
        sidecar.drain(LOCK);
        execute(observer, "UPDATE tenure_fence SET token = token + 1");
        assertThrows(SupersededException.class, () -> spring.transaction(hold, () -> fail()));
    }

    @Test
    void letsTransactionalCodeTakePart() throws Exception {
        spring.transaction(hold, () -> {
            deposit();
            template.executeWithoutResult(status -> deposit());
        });
        assertEquals("2", balance());
    }

    @Test
    void refusesAPersistenceContextEvenIfItIsEmpty() {
        try (EntityManager view = factory.createEntityManager()) {
            TransactionSynchronizationManager.bindResource(factory, new EntityManagerHolder(view));
            assertRefused("spring.jpa.open-in-view=false", () -> spring.transaction(hold, () -> fail()));
            assertRefused("spring.jpa.open-in-view=false", () -> jdbcFence.transaction(hold, () -> fail()));
        } finally {
            TransactionSynchronizationManager.unbindResource(factory);
        }
    }

    @Test
    void refusesAThreadThatIsInATransaction() {
        Runnable check = () -> assertRefused("any @Transactional", () -> spring.transaction(hold, () -> fail()));
        spring.transaction(hold, check);
        TransactionTemplate outer = new TransactionTemplate(template.getTransactionManager());
        outer.setPropagationBehavior(TransactionDefinition.PROPAGATION_SUPPORTS);
        outer.executeWithoutResult(status -> check.run());
    }

    @Test
    void refusesACallbackOfACompletedTransaction() {
        List<String> messages = new ArrayList<>();
        // Spring only logs what this callback throws.
        TransactionSynchronization callback = new TransactionSynchronization() {
            @Override
            public void afterCompletion(int status) {
                messages.add(assertThrows(FenceException.class, () -> spring.transaction(hold, () -> {})).getMessage());
            }
        };
        template.executeWithoutResult(status -> TransactionSynchronizationManager.registerSynchronization(callback));
        assertEquals(1, messages.stream().filter(each -> each.contains("transaction callback")).count());
    }

    @Test
    void acceptsOtherResourcesOfTheThread() throws Exception {
        TransactionSynchronizationManager.bindResource(this, "the session of a message listener");
        try {
            jdbcFence.transaction(hold, () -> jdbc.update(DEPOSIT));
        } finally {
            TransactionSynchronizationManager.unbindResource(this);
        }
        assertEquals(1, deposits());
    }

    @Test
    void refusesATemplateThatItCannotFence() {
        SpringFence misconfigured = new SpringFence(fence, template, new DriverManagerDataSource(URL));
        assertRefused("does not use this DataSource", () -> misconfigured.transaction(hold, () -> fail()));
        template.setReadOnly(true);
        assertRefused("read-only", () -> spring.transaction(hold, () -> fail()));
        template.setPropagationBehavior(TransactionDefinition.PROPAGATION_SUPPORTS);
        assertRefused("PROPAGATION_REQUIRED", () -> spring.transaction(hold, () -> fail()));
    }

    private int deposit() {
        return ++entities.find(Purse.class, 1).balance;
    }

    private String balance() throws Exception {
        return query(observer, "SELECT balance FROM purse");
    }
}
