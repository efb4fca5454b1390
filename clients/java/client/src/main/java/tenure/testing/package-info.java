/** Support for unit tests of code that uses tenure. See {@link tenure.testing.FakeSidecar}. */
package tenure.testing;
