import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import com.zaxxer.hikari.HikariDataSource;
import jakarta.persistence.EntityManager;
import jakarta.persistence.EntityManagerFactory;
import javax.sql.DataSource;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.dao.DataAccessException;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;
import org.springframework.orm.jpa.SharedEntityManagerCreator;
import org.springframework.orm.jpa.vendor.HibernateJpaVendorAdapter;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Isolation;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionTemplate;
import tenure.Fence;
import tenure.Hold;
import tenure.SupersededException;

/** Tests the fence under Spring's transactions. The pool has one connection, so a leaked setting is visible. */
final class SpringFenceTest extends DatabaseTest {
    @EnableTransactionManagement
    static class Transactions {}

    static class Accounts {
        private final Fence fence = new Fence("billing", HOUR);
        private final DataSource dataSource;

        Accounts(DataSource dataSource) {
            this.dataSource = dataSource;
        }

        /** Returns the isolation level of its transaction. */
        @Transactional(isolation = Isolation.SERIALIZABLE)
        public String deposit(Hold hold) {
            fence.join(dataSource, hold);
            JdbcTemplate jdbc = new JdbcTemplate(dataSource);
            jdbc.update(DEPOSIT);
            String sql = IS_POSTGRES ? "SHOW transaction_isolation" : "SELECT lower(@@tx_isolation)";
            return jdbc.queryForObject(sql, String.class);
        }
    }

    private final HikariDataSource pool = new HikariDataSource();
    private final JdbcTemplate jdbc = new JdbcTemplate(pool);
    private final PlatformTransactionManager manager = new JdbcTransactionManager(pool);
    private final TransactionTemplate template = new TransactionTemplate(manager);
    private Hold hold;

    @BeforeEach
    void configure() throws Exception {
        pool.setJdbcUrl(URL);
        pool.setMaximumPoolSize(1);
        pool.setConnectionTimeout(HOUR.toMillis());
        pool.setValidationTimeout(HOUR.toMillis());
        hold = acquire(LOCK);
    }

    @AfterEach
    void closePool() {
        pool.close();
    }

    @Test
    void fencesATransactionalMethod() throws Exception {
        try (AnnotationConfigApplicationContext context = new AnnotationConfigApplicationContext()) {
            context.register(Transactions.class);
            context.registerBean(PlatformTransactionManager.class, () -> manager);
            context.registerBean(Accounts.class, () -> new Accounts(pool));
            context.refresh();
            Accounts accounts = context.getBean(Accounts.class);
            assertEquals("serializable", accounts.deposit(hold));
            sidecar.drain(LOCK);
            execute(observer, "UPDATE tenure_fence SET token = token + 1");
            assertThrows(SupersededException.class, () -> accounts.deposit(hold));
            assertEquals(1, deposits());
        }
    }

    @Test
    void commitsTheClaimFirstAndRestoresTheSession() throws Exception {
        String before = idleTimeout();
        template.executeWithoutResult(status -> {
            joinAndDeposit();
            assertEquals(HOUR_AS_SETTING, idleTimeout());
            status.setRollbackOnly();
        });
        assertEquals(0, deposits());
        assertEquals(Long.toString(hold.token()), query(observer, "SELECT token FROM tenure_fence"));
        assertEquals(before, idleTimeout());
        inTransaction(this::joinAndDeposit);
        assertEquals(1, deposits());
        assertEquals(before, idleTimeout());
    }

    @Test
    void joinsOncePerTransaction() throws Exception {
        pool.setMaximumPoolSize(2);
        TransactionTemplate separate = new TransactionTemplate(manager);
        separate.setPropagationBehavior(TransactionDefinition.PROPAGATION_REQUIRES_NEW);
        inTransaction(() -> {
            joinAndDeposit();
            inTransaction(this::joinAndDeposit);
            separate.executeWithoutResult(status -> {
                joinAndDeposit();
                assertEquals(HOUR_AS_SETTING, idleTimeout());
            });
        });
        assertEquals(3, deposits());
    }

    @Test
    void doesNotCommitAfterASwallowedRefusal() throws Exception {
        sidecar.revoke(LOCK);
        assertRefused("join failed", () -> inTransaction(() -> {
            assertThrows(SupersededException.class, () -> fence.join(pool, hold));
            jdbc.update(DEPOSIT);
        }));
        assertEquals(0, deposits());
    }

    @Test
    void doesNotReportSuccessForATransactionThatHasEnded() throws Exception {
        assertRefused("failed or ended", () -> inTransaction(() -> {
            joinAndDeposit();
            if (IS_POSTGRES) assertThrows(DataAccessException.class, () -> jdbc.execute("SELECT 1 / 0"));
            else jdbc.execute("ROLLBACK");
        }));
        assertEquals(0, deposits());
    }

    @Test
    void refusesTransactionsThatItCannotFence() throws Exception {
        assertRefused("needs a Spring transaction", this::joinAndDeposit);
        assertRefused("already in a transaction", () -> inTransaction(() -> {
            jdbc.queryForList("SELECT * FROM deposits");
            joinAndDeposit();
        }));
        assertRefused("does not use this DataSource",
                () -> inTransaction(() -> fence.join(new DriverManagerDataSource(URL), hold)));
        template.setReadOnly(true);
        assertRefused("read-only", () -> inTransaction(this::joinAndDeposit));
        assertEquals(0, deposits());
    }

    @Test
    void translatesErrorsOfTheDriver() throws Exception {
        String before = idleTimeout();
        execute(observer, "ALTER TABLE tenure_fence DROP COLUMN token");
        assertThrows(DataAccessException.class, () -> inTransaction(this::joinAndDeposit));
        assertEquals(before, idleTimeout());
    }

    @Test
    void makesASuccessorWaitUntilAFrozenHolderHasTimedOut() throws Exception {
        assertSuccessorOutlasts(RuntimeException.class, (impatient, freeze) -> inTransaction(() -> {
            impatient.join(pool, hold);
            jdbc.update(DEPOSIT);
            freeze.run();
        }));
    }

    @Test
    void fencesAJpaTransaction() throws Exception {
        LocalContainerEntityManagerFactoryBean bean = new LocalContainerEntityManagerFactoryBean();
        bean.setDataSource(pool);
        bean.setJpaVendorAdapter(new HibernateJpaVendorAdapter());
        bean.setPackagesToScan("none");
        bean.afterPropertiesSet();
        try (EntityManagerFactory factory = bean.getObject()) {
            template.setTransactionManager(new JpaTransactionManager(factory));
            EntityManager entities = SharedEntityManagerCreator.createSharedEntityManager(factory);
            String before = idleTimeout();
            for (boolean commits : new boolean[] {true, false}) {
                template.executeWithoutResult(status -> {
                    fence.join(pool, hold);
                    entities.createNativeQuery(DEPOSIT).executeUpdate();
                    Object timeout = entities.createNativeQuery(IDLE_TIMEOUT).getSingleResult();
                    assertEquals(HOUR_AS_SETTING, timeout.toString());
                    if (!commits) status.setRollbackOnly();
                });
                assertEquals(1, deposits());
                assertEquals(before, idleTimeout());
            }
        }
    }

    private void inTransaction(Runnable work) {
        template.executeWithoutResult(status -> work.run());
    }

    private void joinAndDeposit() {
        fence.join(pool, hold);
        jdbc.update(DEPOSIT);
    }

    private String idleTimeout() {
        return jdbc.queryForObject(IDLE_TIMEOUT, String.class);
    }
}
