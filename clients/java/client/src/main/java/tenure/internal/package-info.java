/** Types that the client shares with its test fake. They are not part of the API and may change in any release. */
package tenure.internal;
