// Sizes the memory and the file descriptors of the clients and the logs for this machine.
import { type ClientBudget, createClientBudget } from '@streambus/base/budget'
import { nodeSystem } from '@streambus/base/node'
import { usableMemoryBytes } from '@streambus/metrics'
import { OpenFiles, TailCache } from '@streambus/storage-log'
import type { Config } from '../../config/load.ts'
import { PORT_LIMITS } from '../../http/port.ts'
import { connectionsThatFit, openFilesMax, segmentFilesThatFit } from '../../net/descriptor-limit.ts'

/** Requests and responses each get at most this share by default, which leaves room for the heap and for garbage. */
const MEMORY_SHARE = 1 / 8

export interface Resources {
  readonly clientBudget: ClientBudget
  readonly openFiles: OpenFiles
}

export function createResources({ values, sources, listeners, httpListener }: Config): Resources {
  const shareBytes = Math.floor(usableMemoryBytes(nodeSystem) * MEMORY_SHARE)
  const bytesOf = (name: 'queued.max.request.bytes' | 'output.bytes.max'): number =>
    sources.has(name) ? values[name] : Math.min(values[name], shareBytes)
  const filesMax = openFilesMax()
  // The admin port and the schema registry have a fixed limit.
  const connectionsMax =
    values['max.connections'] * (listeners.length + (httpListener ? 1 : 0)) + 2 * PORT_LIMITS.connections
  return {
    clientBudget: createClientBudget({
      requestBytes: bytesOf('queued.max.request.bytes'),
      responseBytes: bytesOf('output.bytes.max'),
      connectionCount: connectionsThatFit(connectionsMax, filesMax)
    }),
    openFiles: new OpenFiles(segmentFilesThatFit(filesMax, connectionsMax), new TailCache())
  }
}
