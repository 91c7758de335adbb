/** Generates the code between a project's functions and their host at compile time. */
package weir.processor;
