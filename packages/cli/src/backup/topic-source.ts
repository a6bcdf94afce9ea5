// Opens the backup that `streambus topic restore --from` names.
import fs from 'node:fs'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { readManifest, type TaskHost } from '@streambus/backup'
import { isCutName, withLeasedCut, withStore } from '@streambus/backup/bucket'
import { brokerSource, cutSource, directorySource, latestCutWith, type TopicSource } from '@streambus/backup/topic'
import { nodeClock, nodeDisk, nodePrng } from '@streambus/base/node'
import { recordsOfCopy, topicCatalog } from '@streambus/broker/copied-metadata'
import type { Call } from '../io.ts'
import { parsePastTime } from '../time-text.ts'
import { UsageError } from '../usage-error.ts'
import { copiedMetadata } from './broker-metadata.ts'
import { checkOptions } from './restore-options.ts'
import { printNotice } from './run-task.ts'

export interface SourceOptions {
  readonly from: string
  readonly progress?: boolean
  readonly at?: string
  readonly remoteStorageUrl?: string
}

/** `resumedPoint` is the cut of an unfinished restore, which is then the default of --at. */
export async function withTopicSource(
  call: Call<SourceOptions>,
  host: TaskHost,
  resumedPoint: string | undefined,
  use: (source: TopicSource) => Promise<void>
): Promise<void> {
  const { io, options, args: names } = call
  if (!options.from.includes('://')) return use(await openDirectory(call, host))
  checkOptions(call, 'bucket')
  const resumedCut = isCutName(resumedPoint ?? '') ? resumedPoint : undefined
  await withStore(options.from, async store => {
    const cutOptions = {
      ...host,
      store,
      parseTime: (text: string) => parsePastTime(text, '--at', io),
      onWarning: (message: string) => printNotice(call, message)
    }
    const at = options.at ?? resumedCut ?? (await latestCutWith(names, cutOptions))
    await withLeasedCut({ ...cutOptions, at }, saved => use(cutSource(saved, topicCatalog)))
  })
}

async function openDirectory(call: Call<SourceOptions>, host: TaskHost): Promise<TopicSource> {
  const { options } = call
  const backup = path.resolve(options.from)
  if (fs.existsSync(path.join(backup, 'cluster.json')))
    throw new UsageError(`${backup} is an object store: give its URL, ${pathToFileURL(backup).href}`)
  const manifest = readManifest(backup)
  checkOptions(call, 'logDirs' in manifest ? 'broker' : 'cluster')
  if (!('logDirs' in manifest)) return directorySource(nodeDisk, backup, manifest, topicCatalog)
  return brokerSource(backup, {
    ...host,
    manifest,
    remoteStorageUrl: options.remoteStorageUrl,
    metadata: copiedMetadata,
    async readCatalog(directory) {
      const records = await recordsOfCopy({
        disk: nodeDisk,
        clock: nodeClock,
        prng: nodePrng,
        directories: [directory]
      })
      return records && topicCatalog(records)
    }
  })
}
