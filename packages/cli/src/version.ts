// Reads the StreamBus version from the package.json three folders up, in a clone, an image or the installed package.
import { readFileSync } from 'node:fs'

export function packageVersion(): string {
  const text = readFileSync(new URL('../../../package.json', import.meta.url), 'utf8')
  return (JSON.parse(text) as { version: string }).version
}

/** For ApiVersions requests (KIP-511). Another name than its connections have would look like another library. */
export function clientSoftware() {
  return { clientSoftwareName: 'streambus', clientSoftwareVersion: packageVersion() }
}
