// Implements `faults` and `requests`: validates their arguments and activates the faults.
import { inspect } from 'node:util'
import { Errors } from '@streambus/protocol'
import { namesTopics } from '../agent/faults/api-shapes.ts'
import { checkedInteger } from '../check-options.ts'
import type { Rig } from '../rig/rig.ts'
import { API_NAMES } from './api-names.ts'
import { ClusterFaults } from './cluster-faults.ts'
import type { RuleAction } from './fault-state.ts'
import type { FaultScope, Faults, RequestFaultHandle, RequestFaultKind, RequestFilter, RequestLog } from './types.ts'

const FILTER_FIELDS = ['api', 'topic', 'clientId']
const FIELDS_BY_FAULT = { error: ['error'], delay: ['ms'], throttle: ['ms'], dropResponse: [], disconnect: [] }

export function createFaults(rig: Rig): Faults {
  const cluster = new ClusterFaults(rig)
  return {
    error: fault => addFault(rig, 'error', fault),
    delay: fault => addFault(rig, 'delay', fault),
    dropResponse: (fault = {}) => addFault(rig, 'dropResponse', fault),
    disconnect: (fault = {}) => addFault(rig, 'disconnect', fault),
    throttle: fault => addFault(rig, 'throttle', fault),
    rebalance: async group => cluster.rebalance(checkedString('group', group)),
    moveLeader: async (topic, partition = 0) =>
      cluster.moveLeader(checkedString('topic', topic), checkedInteger('partition', partition, 0)),
    async moveCoordinator(target) {
      checkFields('faults.moveCoordinator', target, ['group', 'transactionalId'])
      if (Object.keys(target).length !== 1)
        throw new TypeError('faults.moveCoordinator takes a group or a transactionalId')
      if ('group' in target)
        return cluster.moveCoordinator({ type: 'groups', key: checkedString('group', target.group) })
      return cluster.moveCoordinator({
        type: 'transactions',
        key: checkedString('transactionalId', target.transactionalId)
      })
    },
    fenceProducer: async transactionalId => cluster.fenceProducer(checkedString('transactionalId', transactionalId)),
    fillDisk: async nodeIds => cluster.fillDisk(nodeIds === undefined ? null : nodeIdList(nodeIds)),
    partition: async nodeIds => cluster.partition(nodeIdList(nodeIds)),
    clear: () => cluster.heal(() => rig.faults.clear())
  }
}

export async function readRequests(rig: Rig, filter: RequestFilter): Promise<RequestLog> {
  checkFields('requests', filter, FILTER_FIELDS)
  checkFilter(filter)
  return rig.faults.requests(filter)
}

async function addFault(
  rig: Rig,
  kind: RequestFaultKind,
  fault: FaultScope & { readonly error?: string; readonly ms?: number }
): Promise<RequestFaultHandle> {
  checkFields(`faults.${kind}`, fault, [...FILTER_FIELDS, 'count', ...FIELDS_BY_FAULT[kind]])
  checkFilter(fault)
  const { count, ...rule } = fault
  if (kind === 'delay' || kind === 'throttle') checkedInteger('ms', fault.ms, 1)
  if (kind === 'error') {
    if (fault.api === undefined) throw new TypeError("faults.error needs an api, such as 'Produce'")
    const errors = Object.keys(Errors).filter(name => name !== 'NONE')
    checkName('error', fault.error, errors)
  }
  const limit = count === undefined ? Number.POSITIVE_INFINITY : checkedInteger('count', count, 1)
  return rig.faults.addRule({ ...rule, kind } as RequestFilter & RuleAction, limit)
}

function checkFields(call: string, value: unknown, knownFields: readonly string[]): void {
  const fields = knownFields.join(', ')
  if (typeof value !== 'object' || value === null) throw new TypeError(`${call} takes an object with ${fields}`)
  const unknownField = Object.keys(value).find(name => !knownFields.includes(name))
  if (unknownField !== undefined) throw new TypeError(`${call} has no option '${unknownField}'; it takes ${fields}`)
}

function checkFilter({ api, topic, clientId }: RequestFilter): void {
  if (api !== undefined) checkName('api', api, API_NAMES)
  if (clientId !== undefined && clientId !== '') checkedString('clientId', clientId)
  if (topic === undefined) return
  checkedString('topic', topic)
  if (api !== undefined && !namesTopics(api)) throw new TypeError(`${api} requests cannot be selected by topic`)
}

function checkName(field: string, value: unknown, names: readonly string[]): void {
  if (names.includes(checkedString(field, value))) return
  const normalize = (name: string): string => name.toLowerCase().replaceAll(/[^a-z]/g, '')
  const suggestion = names.find(name => normalize(name) === normalize(value as string))
  const advice = suggestion === undefined ? `use one of ${names.join(', ')}` : `did you mean '${suggestion}'?`
  throw new TypeError(`unknown ${field} ${inspect(value)}; ${advice}`)
}

function checkedString(field: string, value: unknown): string {
  if (typeof value === 'string' && value !== '') return value
  throw new TypeError(`${field} must be a non-empty string, not ${inspect(value)}`)
}

function nodeIdList(value: unknown): number[] {
  if (Array.isArray(value) && value.length > 0) return value.map(nodeId => checkedInteger('a node id', nodeId, 0))
  throw new TypeError(`nodeIds must be a non-empty list, such as [1], not ${inspect(value)}`)
}
