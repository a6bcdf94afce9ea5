// Copies what `start --secure` has made: without it a restored broker would be a stranger to its clients.
import fs from 'node:fs'
import path from 'node:path'
import { SECURE_DIRECTORY } from '../secure/directory.ts'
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

/** Brokers that `start --brokers` runs have directories that are called by their ids, and one beside these for all. */
function placesOf(logDirectory: string): readonly string[] {
  return /^\d+$/.test(path.basename(logDirectory)) ? [logDirectory, path.dirname(logDirectory)] : [logDirectory]
}
