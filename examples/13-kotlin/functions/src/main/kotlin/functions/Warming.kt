package functions

import java.time.Instant
import weir.Keyed
import weir.State

/** An input row. Each property is a column. */
data class Reading(val sensor: String, val celsius: Double, val at: Instant)

/** An output row, emitted when a sensor's temperature has risen three times in a row. */
data class Warning(val sensor: String, val from: Double, val to: Double, val since: Instant)

/** The state of one sensor: its last reading, and the start of the current rise. */
@State
class Rise {
    var times = 0
    var from = 0.0
    var since: Instant? = null
    var last = 0.0
}

/** Detects sensors whose temperature keeps rising. */
@Keyed("sensor")
fun warming(reading: Reading, rise: Rise): Warning? {
    val since = rise.since
    if (since == null || reading.celsius <= rise.last) {
        rise.times = 0
        rise.from = reading.celsius
        rise.since = reading.at
    } else {
        rise.times++
    }
    rise.last = reading.celsius
    return if (since != null && rise.times == 3) Warning(reading.sensor, rise.from, rise.last, since) else null
}
