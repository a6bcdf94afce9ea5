// The worker thread that runs one compaction round for the storage benchmark.
import { parentPort, workerData } from 'node:worker_threads'
import { nodeClock, nodeDisk } from '@streambus/base/node'
import type { CompactionInput } from '@streambus/storage-log'
import { compactLog } from '@streambus/storage-log/compaction'

parentPort?.postMessage(compactLog(workerData as CompactionInput, { disk: nodeDisk, clock: nodeClock }))
