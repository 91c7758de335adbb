/** The API for writing Weir functions. */
package weir;
