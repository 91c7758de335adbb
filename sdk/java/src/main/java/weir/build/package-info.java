/** Extensions of the WebAssembly compiler, which apply in addition to the project's classes. */
package weir.build;
