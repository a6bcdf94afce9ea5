// Copies the metadata state other than its log: snapshots and the Raft vote file.
import fs from 'node:fs'
import { setTimeout as pause } from 'node:timers/promises'
import { METADATA_DIRECTORY } from '@streambus/storage-log'
import { copyWhole, makeDirectory, modeOf, syncPath } from './files.ts'

const SNAPSHOTS = 'snapshots'
const VOTE = 'vote'
/** A new snapshot deletes the old ones, which rarely interrupts a copy. */
const ATTEMPTS_MAX = 100
const PAUSE_MS = 20

/**
 * After the log: a snapshot that is newer than its copy replaces it, but one that is older could end before the copy
 * begins. Durable when it resolves. Returns the bytes; 0 where there is no metadata.
 */
export async function copyMetadataState(from: string, to: string): Promise<number> {
  const [source, target] = [from, to].map(directory => `${directory}/${METADATA_DIRECTORY}`) as [string, string]
  if (!fs.existsSync(source)) return 0
  let bytes = 0
  // A new broker has no snapshot yet.
  if (fs.existsSync(`${source}/${SNAPSHOTS}`)) {
    makeDirectory(`${target}/${SNAPSHOTS}`, modeOf(`${source}/${SNAPSHOTS}`))
    bytes += await copySnapshots(`${source}/${SNAPSHOTS}`, `${target}/${SNAPSHOTS}`)
  }
  // Copied last, because its term must not be older than any other copied term.
  if (fs.existsSync(`${source}/${VOTE}`)) bytes += copyWhole(`${source}/${VOTE}`, `${target}/${VOTE}`)
  for (const directory of [target, to]) syncPath(directory)
  return bytes
}

async function copySnapshots(source: string, target: string): Promise<number> {
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    try {
      let bytes = 0
      for (const name of fs.readdirSync(source)) {
        if (!name.endsWith('.tmp')) bytes += copyWhole(`${source}/${name}`, `${target}/${name}`)
      }
      syncPath(target)
      return bytes
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
      for (const name of fs.readdirSync(target)) fs.rmSync(`${target}/${name}`)
      await pause(PAUSE_MS)
    }
  }
  throw new Error(`the snapshots in ${source} are replaced faster than they can be copied; retry`)
}
