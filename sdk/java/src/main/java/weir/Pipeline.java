package weir;

import java.lang.annotation.ElementType;
import java.lang.annotation.Target;

/**
 * Marks a static method that takes a {@link Flow} and declares the module's pipeline, which {@code weir pipeline
 * apply MODULE.wasm} runs.
 */
@Target(ElementType.METHOD)
public @interface Pipeline {
    /** The pipeline's name. The default is the method's name. */
    String value() default "";
}
