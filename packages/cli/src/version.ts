// Reads the version of StreamBus, which stands three folders up: in a clone, in an image and in the installed package.
import { readFileSync } from 'node:fs'

export function packageVersion(): string {
  const text = readFileSync(new URL('../../../package.json', import.meta.url), 'utf8')
  return (JSON.parse(text) as { version: string }).version
}

/** Identifies the CLI in ApiVersions requests (KIP-511). */
export function clientSoftware() {
  return { clientSoftwareName: 'streambus-cli', clientSoftwareVersion: packageVersion() }
}
