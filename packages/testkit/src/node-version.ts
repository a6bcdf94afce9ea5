// Rejects Bun, Deno and a Node version that is too old, before the broker fails obscurely.
const MAJOR_MIN = 26

/** Throws on an unsupported runtime. The CLI has its own copy of this check, which must run on any Node version. */
export function requireSupportedNode(version: string = process.versions.node): void {
  // Check for Bun and Deno by name, because both report a recent Node version.
  const otherRuntime = ['Bun', 'Deno'].find(name => process.versions[name.toLowerCase()] !== undefined)
  if (otherRuntime !== undefined) {
    throw new Error(`${otherRuntime} is not supported by StreamBus: run the tests with Node ${MAJOR_MIN} or newer`)
  }
  if (Number.parseInt(version, 10) >= MAJOR_MIN) return
  throw new Error(`Node ${version} is too old for StreamBus: use ${MAJOR_MIN} or newer (https://nodejs.org)`)
}
