// Starts Compose environments written for Kafka's images through the image's entrypoint, and uses each listener.
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import fs from 'node:fs'
import path from 'node:path'
import { ComposeNetwork } from './compose-network.ts'
import { Container } from './container.ts'
import type { ContainerChecks } from './container-checks.ts'
import type { EnterOptions } from './container-root.ts'
import type { Image } from './dockerfile-steps.ts'
import { KAFKA_ENVIRONMENTS, type KafkaEnvironment, SECRET } from './kafka-environments.ts'

const CLIENT_MS_MAX = 60_000

/** Runs all environments, and then throws if any has failed. */
export async function checkKafkaEnvironments(checks: ContainerChecks): Promise<void> {
  const failures: string[] = []
  for (const environment of KAFKA_ENVIRONMENTS) {
    await checkEnvironment(checks, environment).then(
      () => checks.report(`${environment.name}: healthy, each listener serves, the volume keeps the data`),
      (error: Error) => failures.push(`${environment.name}: ${error.message}`)
    )
  }
  assert.ok(failures.length === 0, failures.join('\n'))
  await checkKafkaData(checks)
}

async function checkEnvironment({ image, folder }: ContainerChecks, environment: KafkaEnvironment): Promise<void> {
  const { services, files = {}, volume, user = null } = environment
  using network = await ComposeNetwork.create(services)
  using _files = placeFiles(image, { ...files, '/etc/hosts': network.hosts })
  const volumes = new Map(Object.keys(services).map(name => [name, newVolume(image, folder, volume[0])]))
  const withContainers = async (use: (containers: readonly Container[]) => void): Promise<void> => {
    const starts = Object.entries(services).map(([name, service]) =>
      Container.run(image, {
        environment: new Map(Object.entries(service.environment)),
        // A recreated container keeps only the named volume.
        mounts: new Map([
          ['/data', newVolume(image, folder, '/data')],
          [volume[0], volumes.get(name) ?? '']
        ]),
        network: network.namespaceOf(name),
        command: service.command,
        user,
        group: 0
      })
    )
    const started = (await Promise.allSettled(starts)).flatMap(each => ('value' in each ? [each.value] : []))
    try {
      for (const container of await Promise.all(starts)) await container.waitFor(['sh', '-c', environment.healthCheck])
      use(started)
    } finally {
      await Promise.all(started.map(container => container.stop()))
    }
  }
  const client = clientOf(image, { network: network.namespaceOf('host') })
  const served = environment.clients.filter(({ isRejected }) => isRejected !== true)
  await withContainers(containers => {
    for (const { output } of containers) assert.ok(!output.includes(SECRET), 'the log contains a password')
    const factor = String(containers.length)
    assert.ifError(client(served[0], ['topic', 'create', 'orders', '-p', factor, '-r', factor]).error)
    for (const each of environment.clients) {
      const { error } = client(each, ['produce', 'orders'], `from ${each.bootstrap}\n`)
      assert.equal(error !== null, each.isRejected === true, `${each.bootstrap}: ${error ?? 'was served'}`)
    }
  })
  await withContainers(() => {
    for (const each of served) {
      const { error, output } = client(each, ['consume', 'orders'])
      assert.ifError(error)
      assert.deepEqual(output.trim().split('\n').sort(), served.map(({ bootstrap }) => `from ${bootstrap}`).sort())
    }
  })
}

/** Returns a function that runs the image's `streambus` CLI in a separate container. */
function clientOf(image: Image, options: EnterOptions) {
  return (client: KafkaEnvironment['clients'][number] | undefined, args: readonly string[], input = '') => {
    const settings = (client?.settings ?? []).flatMap(setting => ['-X', setting])
    const command = ['streambus', '-b', client?.bootstrap ?? '', ...settings, ...args]
    const [file = '', ...rest] = image.root.enter(command, { ...options, environment: image.environment })
    const { status, stdout, stderr } = spawnSync(file, rest, { encoding: 'utf8', input, timeout: CLIENT_MS_MAX })
    return { output: stdout, error: status === 0 ? null : `exit code ${status}: ${stderr}` }
  }
}

/** As Docker does, fills a new volume with what the image has at the mount point. */
function newVolume(image: Image, folder: string, mountPoint: string): string {
  const volume = fs.mkdtempSync(path.join(folder, 'volume-'))
  fs.mkdirSync(image.root.locate(mountPoint), { recursive: true })
  spawnSync('cp', ['-a', `${image.root.locate(mountPoint)}/.`, volume])
  return volume
}

function placeFiles(image: Image, files: Readonly<Record<string, string>>): Disposable {
  const undo = new DisposableStack()
  for (const [inside, text] of Object.entries(files)) {
    const file = image.root.locate(inside)
    const before = fs.existsSync(file) ? fs.readFileSync(file) : null
    fs.mkdirSync(path.dirname(file), { recursive: true })
    fs.writeFileSync(file, text)
    undo.defer(() => (before === null ? fs.rmSync(file) : fs.writeFileSync(file, before)))
  }
  return undo
}

/** With a volume that has Kafka's data, startup must fail without changing the files or their owner. */
async function checkKafkaData({ image, folder, report }: ContainerChecks): Promise<void> {
  const volume = newVolume(image, folder, '/bitnami/kafka')
  const data = path.join(volume, 'data')
  fs.writeFileSync(path.join(data, 'meta.properties'), 'version=1\nnode.id=0\ncluster.id=abc\ndirectory.id=def\n')
  fs.writeFileSync(path.join(data, 'bootstrap.checkpoint'), '')
  spawnSync('chown', ['-R', '1001', volume])
  const state = (): string => spawnSync('find', [volume, '-printf', '%p %U %s %C@\n'], { encoding: 'utf8' }).stdout
  const before = state()
  const started = Container.run(image, { mounts: new Map([['/bitnami/kafka', volume]]) })
  await assert.rejects(
    started.then(container => container.stop()),
    /\/bitnami\/kafka\/data holds Apache Kafka data/
  )
  assert.equal(state(), before)
  report("a volume with Kafka's data: startup fails, and no file or owner changes")
}
