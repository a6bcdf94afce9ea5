// Handles IncrementalAlterConfigs v0–1 (KIP-339): changes single settings of a resource and leaves the others alone.
import {
  type IncrementalAlterConfigsRequest,
  incrementalAlterConfigsApi,
  SET_IF_UNSET_OPERATION
} from '@streambus/protocol'
import type { ApiError, ConfigAlteration, ConfigOperation } from '../controller/controller.ts'
import { type AlterConfigsServices, alterResources } from './alter-resources.ts'
import { invalidRequestError } from './errors.ts'
import { type HandlerOf, handler } from './handler.ts'

/** Indexed by the operation's code in the request. */
const OPERATIONS = ['set', 'delete', 'append', 'subtract'] as const

type ResourceRequest = IncrementalAlterConfigsRequest['resources'][number]

export function incrementalAlterConfigsHandler(
  services: AlterConfigsServices
): HandlerOf<typeof incrementalAlterConfigsApi> {
  return handler(incrementalAlterConfigsApi, async (request, { access }) => {
    return { responses: await alterResources(services, access, request, changeOf) }
  })
}

function changeOf({ configs }: ResourceRequest): Pick<ConfigAlteration, 'operations' | 'isReplacement'> | ApiError {
  const operations = new Map<string, ConfigOperation>()
  for (const config of configs) {
    const { name } = config
    if (operations.has(name)) return invalidRequestError(`${name} appears twice for one resource`)
    const operation = operationOf(config)
    if ('errorCode' in operation) return operation
    operations.set(name, operation)
  }
  return { operations: [...operations.values()], isReplacement: false }
}

function operationOf({ name, configOperation, value }: ResourceRequest['configs'][number]): ConfigOperation | ApiError {
  const operation = configOperation === SET_IF_UNSET_OPERATION ? 'set-if-unset' : OPERATIONS[configOperation]
  if (operation === undefined) {
    return invalidRequestError(
      `${name}: operation ${configOperation} is not one of 0 (set), 1 (delete), 2 (append), 3 (subtract)`
    )
  }
  if (operation === 'delete') return { name, do: operation }
  return value === null
    ? invalidRequestError(`${name} is null; use delete (1) to restore its default`)
    : { name, do: operation, value }
}
