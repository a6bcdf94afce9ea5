// Handles DescribeConfigs v1–4: shows the settings of topics, brokers and groups. v1: sources and synonyms. v3: types
// and documentation.
import { type DescribeConfigsRequest, describeConfigsApi } from '@streambus/protocol'
import type { DescribedSetting } from '../config/describe.ts'
import { ConfigSource } from '../config/dynamic.ts'
import { explicitConfigs } from '../metadata/min-in-sync.ts'
import { describeSettings, STRING_TYPE } from './config-catalogue.ts'
import { type ConfigTarget, repeatedResources, resolveResource, resourceKey } from './config-resource.ts'
import { invalidRequestError, NO_ERROR } from './errors.ts'
import { type HandlerOf, handler, type ResponseOf } from './handler.ts'
import type { Services } from './services.ts'
import { encodeSliced, mapSequentially } from './time-slicing.ts'

/** A response has about 10 KiB per resource. Tools that describe many topics send far smaller batches. */
const RESOURCES_MAX = 10_000
const PROTOCOL_VERSION = { name: 'inter.broker.protocol.version', value: '4.0-IV3' } as const

type ResourceRequest = DescribeConfigsRequest['resources'][number]
type ResourceResponse = ResponseOf<typeof describeConfigsApi>['results'][number]
type ConfigResponse = ResourceResponse['configs'][number]

type DescribeConfigsServices = Services<'clock' | 'nodeId' | 'image' | 'configs'>

export function describeConfigsHandler(services: DescribeConfigsServices): HandlerOf<typeof describeConfigsApi> {
  return handler(describeConfigsApi, async (request, { apiVersion, access }) => {
    const { resources } = request
    const { clock, image, nodeId } = services
    // Reject repeated resources, which would let a small request cause an unbounded response.
    const duplicateKeys = repeatedResources(resources)
    const describeResource = ([i, resource]: readonly [number, ResourceRequest]): ResourceResponse => {
      const { resourceType, resourceName } = resource
      const resourceFields = { resourceType, resourceName }
      const target = duplicateKeys.has(resourceKey(resource))
        ? invalidRequestError('the resource appears twice in the request')
        : i >= RESOURCES_MAX
          ? invalidRequestError(`a request may describe at most ${RESOURCES_MAX} resources; split the request`)
          : resolveResource(resource, { image, nodeId, access, operation: 'DESCRIBE_CONFIGS' })
      if ('errorCode' in target) return { ...resourceFields, ...target, configs: [] }
      const rows = requestedRows(rowsFor(services, target), resource)
      return { ...resourceFields, ...NO_ERROR, configs: rows.map(row => configResponse(row, request)) }
    }
    const results = await mapSequentially(clock, resources.entries(), describeResource)
    return encodeSliced(clock, describeConfigsApi, apiVersion, { results })
  })
}

function rowsFor(
  { image, configs }: DescribeConfigsServices,
  { resource, name }: ConfigTarget
): readonly DescribedSetting[] {
  const topic = resource === 'topic' ? image.topicByName(name) : undefined
  if (topic !== undefined) return configs.describeTopic(explicitConfigs(topic), topic)
  const overrides = image.configsOf(resource, name)
  const rows = describeSettings(configs, resource, overrides)
  if (resource !== 'broker') return rows
  if (name === '') return defaultsOf(rows, overrides)
  // Replace any protocol version from a Kafka configuration file, because that value has no effect here.
  return [...rows.filter(row => row.name !== PROTOCOL_VERSION.name), PROTOCOL_VERSION_ROW]
}

/**
 * This is not a real setting. Kafka before 4.0 has it, and user interfaces read the cluster's version from it. Without
 * it, they fall back to the old API for changing settings.
 */
const PROTOCOL_VERSION_ROW: DescribedSetting = {
  ...PROTOCOL_VERSION,
  isReadOnly: true,
  isSensitive: false,
  source: ConfigSource.default,
  type: STRING_TYPE,
  documentation: 'The Apache Kafka version that this broker is compatible with, for tools that query it. Read-only.',
  synonyms: [{ ...PROTOCOL_VERSION, source: ConfigSource.default }]
}

/** The cluster-wide default resource shows only the settings that were set on it, without per-broker overrides. */
function defaultsOf(rows: readonly DescribedSetting[], overrides: ReadonlyMap<string, string>): DescribedSetting[] {
  const source = ConfigSource.dynamicDefault
  return rows
    .filter(row => overrides.has(row.name))
    .map(row => {
      const value = row.isSensitive ? null : (overrides.get(row.name) ?? null)
      return { ...row, value, source, synonyms: [{ name: row.name, value, source }] }
    })
}

/** Null and empty key lists mean every key, as in Kafka. Keys that do not exist are left out. */
function requestedRows(
  rows: readonly DescribedSetting[],
  { configurationKeys }: ResourceRequest
): readonly DescribedSetting[] {
  if (configurationKeys === null || configurationKeys.length === 0) return rows
  const keys = new Set(configurationKeys)
  return rows.filter(row => keys.has(row.name))
}

function configResponse(
  row: DescribedSetting,
  { includeSynonyms, includeDocumentation }: DescribeConfigsRequest
): ConfigResponse {
  const redact = (value: string | null): string | null => (row.isSensitive ? null : value)
  return {
    name: row.name,
    value: redact(row.value),
    readOnly: row.isReadOnly,
    configSource: row.source,
    isSensitive: row.isSensitive,
    synonyms: includeSynonyms
      ? row.synonyms.map(({ name, value, source }) => ({ name, value: redact(value), source }))
      : [],
    configType: row.type,
    documentation: includeDocumentation ? row.documentation : null
  }
}
