import java.util.Map;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;
import org.springframework.orm.jpa.vendor.EclipseLinkJpaVendorAdapter;

/** Repeats the tests of {@code SpringFence} with EclipseLink, configured as the manual says. */
final class EclipseLinkTest extends SpringTransactionTest {
    @Override
    void chooseProvider(LocalContainerEntityManagerFactoryBean bean) {
        bean.setJpaVendorAdapter(new EclipseLinkJpaVendorAdapter());
        bean.setJpaPropertyMap(Map.of("eclipselink.cache.shared.default", "false", "eclipselink.weaving", "false"));
    }
}
