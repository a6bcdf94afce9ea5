// Calls handlers that need only a controller and no partitions, for tests.
import { assert } from '@streambus/base'
import { type ApiSchema, type Input, WireReader, WireWriter } from '@streambus/protocol'
import { overridesProblem } from '../../src/config/describe.ts'
import { type Config, loadConfig } from '../../src/config/load.ts'
import { type ConfigCatalogue, currentConfigs } from '../../src/handlers/config-catalogue.ts'
import { configChanges } from '../../src/handlers/config-changes.ts'
import { EncodedResponse, type Handler, type RequestContext } from '../../src/handlers/handler.ts'
import { type Access, OPEN_ACCESS } from '../../src/security/access.ts'
import { newTopic, openController } from '../controller/harness.ts'

/** A controller with real settings and the topic `t` of two partitions, for handlers that need no data. */
export async function openAdmin(flags: Record<string, string> = {}) {
  const config: Config = await loadConfig({ flags: { 'node.id': '1', ...flags } })
  const { controller, cluster, log, clock } = await openController({
    configProblem: own => overridesProblem('topic', own),
    configChanges: (alteration, current) => configChanges(configs, alteration, current)
  })
  const configs: ConfigCatalogue = currentConfigs({ config, image: controller.image })
  await controller.createTopics([newTopic('t', { configs: new Map([['retention.ms', '5']]) })], { validateOnly: false })
  return {
    controller,
    cluster,
    log,
    clock,
    config,
    image: controller.image,
    configs,
    settings: () => config.values,
    isUpToDate: async () => true,
    localProblem: async () => null
  }
}

/** Sends `body` through the handler as a client would see it: both messages pass their codecs at `version`. */
export async function call<Req, Res>(
  handler: Handler<Req, Res>,
  version: number,
  body: Input<Req>,
  access = OPEN_ACCESS
): Promise<Res> {
  const { api } = handler
  assert(version >= api.versions.min && version <= api.versions.max, 'only advertised versions are asked for')
  const request = recode(api, 'request', version, body) as Req
  const given = await handler.handle(request, contextOf(version, access))
  const response = given instanceof EncodedResponse ? given.body : given
  assert(typeof response !== 'symbol', 'admin requests are answered')
  return recode(api, 'response', version, response) as Res
}

function recode<Req, Res>(
  api: ApiSchema<Req, Res>,
  part: 'request' | 'response',
  version: number,
  body: unknown
): Req | Res {
  const codec = api[part]
  const writer = new WireWriter()
  codec.encode(writer, body as never, version)
  return codec.decode(new WireReader(Buffer.concat(writer.chunks())), version)
}

function contextOf(apiVersion: number, access: Access): RequestContext {
  return {
    apiVersion,
    clientId: 'test',
    session: {
      connectionId: 1,
      host: '10.0.0.9',
      port: 50_000,
      principal: 'User:ANONYMOUS',
      software: null,
      listener: 'PLAINTEXT',
      advertised: { host: 'me', port: 1234 }
    },
    access,
    mayChange: () => true,
    fetchBytesMax: Number.POSITIVE_INFINITY,
    waitResult: null,
    bytesAtOnce: 0,
    unpark() {},
    holdBack() {},
    endConnection() {},
    afterWrite() {}
  }
}
