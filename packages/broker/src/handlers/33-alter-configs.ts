// Handles AlterConfigs v0–2: replaces all settings of a resource; those not listed return to their defaults.
import { type AlterConfigsRequest, alterConfigsApi } from '@streambus/protocol'
import type { ApiError, ConfigAlteration, ConfigOperation } from '../controller/controller.ts'
import { type AlterConfigsServices, alterResources } from './alter-resources.ts'
import { invalidRequestError } from './errors.ts'
import { type HandlerOf, handler } from './handler.ts'

type ResourceRequest = AlterConfigsRequest['resources'][number]

export function alterConfigsHandler(services: AlterConfigsServices): HandlerOf<typeof alterConfigsApi> {
  return handler(alterConfigsApi, async (request, { access }) => {
    return { responses: await alterResources(services, access, request, replacementOf) }
  })
}

function replacementOf({
  configs
}: ResourceRequest): Pick<ConfigAlteration, 'operations' | 'isReplacement'> | ApiError {
  const operations = new Map<string, ConfigOperation>()
  for (const { name, value } of configs) {
    if (operations.has(name)) return invalidRequestError(`${name} appears twice for one resource`)
    if (value === null) return invalidRequestError(`${name} is null; omit it to restore its default`)
    operations.set(name, { name, do: 'set', value })
  }
  return { operations: [...operations.values()], isReplacement: true }
}
