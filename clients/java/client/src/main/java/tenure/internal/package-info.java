/** Types that the client shares with its fake and tenure-spring. They are not API, and may change in any release. */
package tenure.internal;
