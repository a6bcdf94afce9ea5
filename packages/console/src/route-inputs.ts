// The routes below /console/api/, and the input that each takes.
import { type Fields, inputProblem, matching, oneOf, type RouteInput, TEXT } from '@streambus/base/route-input'
import { CLIENT_ORDERS } from './clients.ts'
import { type ConsoleRequest, type ConsoleResponse, errorResponse } from './http.ts'
import { TOPIC_ORDERS } from './topics.ts'

const API_PREFIX = '/console/api/'

const INTEGER = matching(/^\d{1,15}$/, 'a non-negative integer')
const HOURS = matching(/^\d+(\.\d+)?$/, 'a number of hours')
const FLAG = oneOf('0', '1')

const FIND = { query: { find: TEXT } }
const BY_ID = { query: { id: TEXT } }
const BY_NAME = { query: { name: TEXT } }
const QUEUE = { group: TEXT, topic: TEXT }
/** The pages also pass `show` to a redrive, which always reads only committed records. */
const SELECTION = { topic: TEXT, partition: TEXT, from: TEXT, find: TEXT, in: TEXT, show: TEXT }
const SCAN = { ...SELECTION, limit: INTEGER, live: FLAG, whole: FLAG }

/** Fields whose values the route checks. */
const fields = (...names: readonly string[]): Fields => Object.fromEntries(names.map(name => [name, 'any']))
/** The page sends back a row of the list of hanging transactions. */
const HANGING_FIELDS = ['topic', 'partition', 'firstOffset', 'coordinatorEpoch', 'lastTimestampMs', 'waiting']
const SCHEMA_CHOICE = fields('subject', 'message')

/** The key is the method and the path. A route without an entry is not served. */
export const ROUTE_INPUTS: Readonly<Record<string, RouteInput>> = {
  'GET home': {},
  'GET graphs': { query: { hours: HOURS } },
  'GET group-graphs': { query: { id: TEXT, hours: HOURS } },
  'GET history': { query: { from: TEXT, to: TEXT, subject: TEXT, kind: TEXT } },
  'GET groups': FIND,
  'GET group': BY_ID,
  'GET queues': FIND,
  'GET queue': BY_ID,
  'GET topics': { query: { find: TEXT, sort: oneOf(...TOPIC_ORDERS) } },
  'GET topic': BY_NAME,
  'GET topic-clients': BY_NAME,
  'GET clients': { query: { topic: TEXT, find: TEXT, sort: oneOf(...CLIENT_ORDERS) } },
  'GET names': FIND,
  'GET transactions': FIND,
  'GET transaction': BY_ID,
  'GET subjects': { query: { find: TEXT, topic: TEXT } },
  'GET subject': { query: { name: TEXT, old: INTEGER, fresh: INTEGER } },
  'GET cluster': {},
  'GET broker-settings': BY_ID,
  'GET access': FIND,
  'GET verdict': { query: { who: TEXT, do: TEXT, on: TEXT, name: TEXT, from: TEXT } },
  'GET records': { query: SCAN },
  'POST search': { query: SCAN, body: { from: 'string' } },
  'POST records': {
    body: {
      ...fields('topic', 'partition', 'key', 'value'),
      headers: [fields('name', 'value')],
      keySchema: SCHEMA_CHOICE,
      valueSchema: SCHEMA_CHOICE
    }
  },
  'POST redrive': {
    query: { ...SELECTION, to: TEXT, rate: TEXT, dry: FLAG },
    body: { ...fields('cursor', 'durationMs'), skip: fields('partition', 'offset') }
  },
  'POST dead-letters': {
    query: { ...SELECTION, until: TEXT, group: TEXT, source: TEXT, unverified: FLAG, dry: FLAG },
    body: fields('ends')
  },
  'POST plan-moves': { body: { id: 'any', partition: fields('topic', 'partition'), target: fields('kind', 'value') } },
  'POST move-offsets': { body: { id: 'any', moves: [fields('topic', 'partition', 'from', 'to', 'problem')] } },
  'POST abort': { body: fields('kind', 'id', 'producerId', 'producerEpoch', ...HANGING_FIELDS) },
  'GET admin/reassignments': { query: { topic: TEXT } },
  'GET admin/deleted-topics': {},
  'GET admin/mirrors': {},
  'GET admin/schedules': { query: QUEUE },
  'GET admin/jobs': { query: { ...QUEUE, job: TEXT } },
  'GET admin/job-list': { query: { ...QUEUE, state: TEXT, search: TEXT, cursor: TEXT } },
  'POST admin/preview': { body: fields('change') },
  'POST admin/apply': { body: fields('change', 'fingerprint', 'password') }
}

/** The error response for an unknown route, or for input that the route does not take. Otherwise null. */
export function inputError(request: ConsoleRequest): ConsoleResponse | null {
  const { method, path } = request
  const input = ROUTE_INPUTS[`${method} ${path.slice(API_PREFIX.length)}`]
  if (input === undefined) return errorResponse(API_PREFIX, 404, 'The console has no such route.')
  const problem = inputProblem(input, request)
  return problem === null ? null : errorResponse(path, 400, `The request is invalid: ${problem.message}.`)
}
