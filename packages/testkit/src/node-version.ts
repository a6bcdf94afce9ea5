// Rejects Bun, Deno and a Node version that is too old, before the broker fails obscurely.
const MAJOR_MIN = 22
const MINOR_MIN = 18

/** Throws on an unsupported runtime. The CLI has its own copy of this check, which must run on any Node version. */
export function requireSupportedNode(version: string = process.versions.node): void {
  // Check for Bun and Deno by name, because both report a recent Node version.
  const otherRuntime = ['Bun', 'Deno'].find(name => process.versions[name.toLowerCase()] !== undefined)
  if (otherRuntime !== undefined) {
    throw new Error(
      `${otherRuntime} is not supported by StreamBus: run the tests with Node ${MAJOR_MIN}.${MINOR_MIN} or newer`
    )
  }
  const [major = 0, minor = 0] = version.split('.').map(Number)
  if (major > MAJOR_MIN || (major === MAJOR_MIN && minor >= MINOR_MIN)) return
  throw new Error(
    `Node ${version} is too old for StreamBus: use ${MAJOR_MIN}.${MINOR_MIN} or newer (https://nodejs.org)`
  )
}
