// Copies the files of `start --secure`, without which clients would not trust a restored broker.
import fs from 'node:fs'
import path from 'node:path'
import { SECURE_DIRECTORY } from '@streambus/broker/secure'
import { copyWhole, makeDirectory, PRIVATE, syncPath } from './files.ts'

/** With the same modes, from the first of `places` that has it. Returns the bytes; 0 where there is none. */
export function copySecure(from: string, to: string, places: readonly string[] = placesOf(from)): number {
  const source = places.map(directory => path.join(directory, SECURE_DIRECTORY)).find(each => fs.existsSync(each))
  if (source === undefined) return 0
  const target = path.join(to, SECURE_DIRECTORY)
  makeDirectory(target, PRIVATE)
  let bytes = 0
  for (const name of fs.readdirSync(source)) bytes += copyWhole(`${source}/${name}`, `${target}/${name}`)
  syncPath(target)
  return bytes
}

/** With `start --brokers`, log directories are named by broker id and share their parent's secure directory. */
function placesOf(logDirectory: string): readonly string[] {
  return /^\d+$/.test(path.basename(logDirectory)) ? [logDirectory, path.dirname(logDirectory)] : [logDirectory]
}
