/** Runs functions in the test's process, in virtual time. */
package weir.testing;
