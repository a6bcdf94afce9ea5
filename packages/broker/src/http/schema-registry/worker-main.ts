// The thread that handles registry requests which parse or compare schemas. It has its own copy of the registry state.
import { parentPort } from 'node:worker_threads'
import { assert } from '@streambus/base'
import { compactWhenIdle } from '@streambus/base/node'
import { Registry, RegistryApi, runEncodeTask, SchemaTasks } from '@streambus/schema-registry'
import { type LogPosition, type SchemaLog, SchemaLogError, WriterFenced } from '@streambus/schema-registry/log'
import type { FromWorker, LogCall, ReadRecords, ReporterEvent, SerializedError, ToWorker } from './worker-host.ts'

const IDLE_MS = 10_000

assert(parentPort !== null, 'this file runs as a worker thread')
const port = parentPort
const pendingCalls = new Map<number, PromiseWithResolvers<ReadRecords | null>>()
const tasks = new SchemaTasks()
let lastCallId = 0
let position: LogPosition | SerializedError = { incarnation: '', endOffset: 0 }

function send(message: FromWorker): void {
  port.postMessage(message)
}

function errorOf({ kind, message }: SerializedError): Error {
  if (kind === 'fenced') return new WriterFenced()
  return kind === 'bug' ? new Error(message) : new SchemaLogError(message, kind === 'too-large')
}

function logEnd(): LogPosition {
  if ('kind' in position) throw errorOf(position)
  return position
}

function callHost(call: LogCall): Promise<ReadRecords | null> {
  const pendingCall = Promise.withResolvers<ReadRecords | null>()
  pendingCalls.set(++lastCallId, pendingCall)
  send({ kind: 'call', id: lastCallId, call })
  return pendingCall.promise
}

function report(event: ReporterEvent): (...args: unknown[]) => void {
  return (...args) => send({ kind: 'reporter', event, args })
}

const log: SchemaLog = {
  get incarnation() {
    return logEnd().incarnation
  },
  get endOffset() {
    return logEnd().endOffset
  },
  async read(fromOffset, onRecord) {
    const result = await callHost({ method: 'read', fromOffset })
    assert(result !== null, 'a read returns records')
    for (const record of result.records) onRecord(record)
    return result.nextOffset
  },
  settle: async () => void (await callHost({ method: 'settle' })),
  append: async (records, expected) => void (await callHost({ method: 'append', records, expected }))
}

const api = new RegistryApi(
  {
    registry: new Registry(log, report('corruptRecord'), report('conflict')),
    reporter: {
      schemaRegistered: report('schemaRegistered'),
      compatibilityChecked: report('compatibilityChecked'),
      schemaLookedUp: report('schemaLookedUp')
    },
    // Placeholders: the main thread serves the routes that return the cluster id and the version.
    clusterId: () => '',
    version: ''
  },
  report('bug')
)

port.on('message', (message: ToWorker) => {
  const { id } = message
  position = message.position
  if (message.kind === 'request') {
    const request = { ...message.request, query: new URLSearchParams(message.query) }
    void api.handle(request).then(response => send({ kind: 'response', id, response }))
    return
  }
  if (message.kind === 'task') {
    const { task } = message
    void Promise.resolve(task.kind === 'encode' ? runEncodeTask(task) : tasks.run(task)).then(result => {
      const text = JSON.stringify(result)
      send({ kind: 'response', id, response: { status: 200, contentType: 'application/json', text, route: 'task' } })
    })
    return
  }
  if (message.failure === null) pendingCalls.get(id)?.resolve(message.read)
  else pendingCalls.get(id)?.reject(errorOf(message.failure))
  pendingCalls.delete(id)
})
port.on('message', compactWhenIdle(IDLE_MS))
