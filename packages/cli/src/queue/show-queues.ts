// Reads and prints job queues, once or with --watch until interrupted.

import { partialNotice } from '@streambus/admin/format'
import type { ClusterClient } from '@streambus/wire-client'
import { type AdminOption, findAdminPort } from '../admin-port.ts'
import { withCluster } from '../cluster.ts'
import { ExitCode } from '../exit-codes.ts'
import type { Call } from '../io.ts'
import { printJson } from '../output/table.ts'
import type { Sink } from '../sink.ts'
import { isWatching, printedLines, type WatchOptions, watchCluster } from '../watch-cluster.ts'
import { adminQueues } from './admin-queues.ts'
import { kafkaQueues } from './kafka-queues.ts'
import type { Queue, QueueReader, Queues } from './queue.ts'

export type QueuesCall = Call<WatchOptions & AdminOption>

/** Above the time for which a broker waits for the others. */
const ADMIN_MS = 10_000
const NO_QUEUES = 'no queues; a queue is a share group, which is created by its setup or its first worker'

interface Source {
  readonly reader: QueueReader
  readonly notices: readonly string[]
}

export async function showQueues<Each extends Queue>(
  call: QueuesCall,
  read: (reader: QueueReader) => Promise<Queues<Each>>,
  print: (sink: Sink, queues: readonly Each[]) => void
): Promise<number> {
  const { io, options } = call
  let source: Source | null = null
  const look = async (cluster: ClusterClient) => {
    source ??= await sourceOf(call, cluster)
    const { queues, missingBrokers } = await read(source.reader)
    const none = queues.length === 0 && missingBrokers.length === 0 && options.json !== true ? [NO_QUEUES] : []
    return { queues, missingBrokers, notices: [...source.notices, ...partialNotice(missingBrokers), ...none] }
  }
  if (isWatching(call)) {
    const frame = async (cluster: ClusterClient): Promise<string[]> => {
      const { queues, notices } = await look(cluster)
      return [...notices, ...(queues.length === 0 ? [] : printedLines(io.stdout, sink => print(sink, queues)))]
    }
    await watchCluster(call, { what: call.args.join(', ') || 'queues', frame })
    return ExitCode.ok
  }
  const { queues, missingBrokers, notices } = await withCluster(call, look)
  for (const notice of notices) io.stderr.line(`streambus: ${notice}`)
  if (options.json)
    printJson(
      io.stdout,
      queues.map(queue => ({ ...queue, missingBrokers }))
    )
  else if (queues.length > 0) print(io.stdout, queues)
  return ExitCode.ok
}

/** The admin API if it is usable, otherwise the Kafka protocol. */
async function sourceOf(call: QueuesCall, cluster: ClusterClient): Promise<Source> {
  const fallback = (why: string): Source => ({
    reader: kafkaQueues(cluster),
    notices: [`job states, ages and retries are unknown: ${why}`]
  })
  const { address, missing } = await findAdminPort(call)
  if (address === null) return fallback(`the admin port ${missing}`)
  const { clusterId } = await cluster.metadata([])
  return adminQueues({ address, timeoutMs: Math.min(call.options.timeout, ADMIN_MS) }, clusterId).then(
    reader => ({ reader, notices: [] }),
    (error: Error) => fallback(error.message)
  )
}
