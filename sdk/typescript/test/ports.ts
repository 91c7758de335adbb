import { randomInt } from "node:crypto"
import { createSocket } from "node:dgram"
import { once } from "node:events"
import { createServer } from "node:net"

/** Returns a port below the ephemeral range. Like the Go package testport, it reserves the UDP port with the same number. */
export async function freePort(attempts = 100): Promise<number> {
  const port = randomInt(10_000, 32_000)
  try {
    await once(createSocket("udp4").bind(port, "127.0.0.1").unref(), "listening")
    const probe = createServer().listen(port, "127.0.0.1")
    await once(probe, "listening")
    await once(probe.close(), "close")
    return port
  } catch (error) {
    if (attempts <= 1) throw error
    return freePort(attempts - 1)
  }
}
