/** Reads a copy of log directories from end to end, as `verify-log` does. */
import { setImmediate } from 'node:timers/promises'
import { nodeDisk } from '@streambus/base/node'
import { type Finding, verifyLogDirectory } from '@streambus/storage-log/verify'

/** One message per corruption found; empty if the copy is valid. */
export async function damageIn(directories: readonly string[], onBytes: (bytes: number) => void): Promise<string[]> {
  const damage: string[] = []
  const finding = ({ severity, path, message }: Finding): void => {
    if (severity === 'damage') damage.push(`${path}: ${message}`)
  }
  const progress = async (bytes: number): Promise<void> => {
    onBytes(bytes)
    await setImmediate()
  }
  for (const directory of directories) {
    await verifyLogDirectory({
      disk: nodeDisk,
      directory,
      noGaps: false,
      isLive: false,
      report: { finding, file() {}, progress }
    })
  }
  return damage
}
