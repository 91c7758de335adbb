/** The guest side of the ABI (abi/README.md). Generated code uses it, and it can change at any time. */
package weir.runtime;
