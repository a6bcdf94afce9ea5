// The command that starts a broker on restored log directories.
import fs from 'node:fs'
import path from 'node:path'
import { SECURE_DIRECTORY } from '@streambus/broker/secure'
import { shellWord } from '../output/shell.ts'

/** Without --secure the data of a secured broker would be served without TLS and authentication. */
export function startHint(
  directories: readonly string[],
  isSecured = fs.existsSync(path.join(directories[0] as string, SECURE_DIRECTORY))
): string {
  return `to start: streambus start ${isSecured ? '--secure ' : ''}--log-dirs ${shellWord(directories.join(','))}`
}
