package org.hibernate.fake;

import java.util.Map;
import org.hibernate.Session;

/** Stands for a version of Hibernate that has changed all internals, and kept only these methods of its public API. */
public record PublicSession(Session session) {
    public boolean isJoinedToTransaction() {
        return session.isJoinedToTransaction();
    }

    public Map<String, Object> getProperties() {
        return session.getProperties();
    }

    public void setProperty(String name, Object value) {
        session.setProperty(name, value);
    }

    public Object getStatistics() {
        return session.getStatistics();
    }

    public boolean isDirty() {
        return session.isDirty();
    }
}
