/** Types that the provider shares with the Spring integration. They are not part of the API. */
package tenure.shedlock.internal;
