// Runs the containers of a pod as local processes, with its variables and volumes, on a loopback address of its own.
import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import fs from 'node:fs'
import path from 'node:path'
import { promisify } from 'node:util'
import { inRepository } from '../stack/files.ts'
import type { ControlPlane } from './control-plane.ts'
import type { PodState, Runtime } from './kubelet.ts'
import { type Container, isHook, ordinalOf, type Pod, type Volume } from './objects.ts'

const CLI = ['--import', new URL('./pod-dns.ts', import.meta.url).href, inRepository('packages/cli/bin/streambus.js')]

export class ProcessRuntime implements Runtime {
  readonly #plane: ControlPlane
  /** By pod uid: the current process, and the containers that are still to start. */
  readonly #pods = new Map<string, { child: ChildProcess | null; readonly pending: Container[] }>()
  /** By pod uid: how many more consecutive probes must fail before a ready pod becomes unready. */
  readonly #failuresLeft = new Map<string, number>()

  constructor(plane: ControlPlane) {
    this.#plane = plane
    const script = `#!/bin/sh\nexec '${[process.execPath, ...CLI].join("' '")}' "$@"\n`
    fs.writeFileSync(path.join(plane.folder, 'streambus'), script, { mode: 0o755 })
  }

  async probe(pod: Pod): Promise<PodState> {
    const { initContainers = [], containers, volumes } = pod.spec
    let entry = this.#pods.get(pod.metadata.uid)
    if (entry === undefined) {
      for (const volume of volumes) await this.#mount(pod, volume)
      entry = { child: null, pending: [...initContainers, ...containers] }
      this.#pods.set(pod.metadata.uid, entry)
    }
    if (entry.pending.length > 0) {
      if (entry.child === null || entry.child.exitCode === 0)
        entry.child = await this.#spawn(pod, entry.pending.shift() as Container)
      return 'exited'
    }
    if (isHook(pod)) return isRunning(entry.child) ? 'running' : entry.child?.exitCode === 0 ? 'Succeeded' : 'Failed'
    if (!isRunning(entry.child)) return 'exited'
    const [{ readinessProbe, ports }] = containers
    const port = ports.find(({ name }) => name === readinessProbe.httpGet.port)?.containerPort
    const url = `http://${addressOf(pod)}:${port}${readinessProbe.httpGet.path}`
    const response = await fetch(url, { signal: AbortSignal.timeout(10_000) }).catch(() => null)
    await response?.body?.cancel()
    // As for a real kubelet, one failed probe is not enough: it may coincide with a controller election.
    const { uid } = pod.metadata
    const failuresLeft = response?.ok ? readinessProbe.failureThreshold : (this.#failuresLeft.get(uid) ?? 0) - 1
    this.#failuresLeft.set(uid, failuresLeft)
    return failuresLeft > 0 ? 'ready' : 'running'
  }

  async stop(pod: Pod): Promise<boolean> {
    const child = this.#pods.get(pod.metadata.uid)?.child ?? null
    if (child?.killed === false) child.kill('SIGTERM')
    return !isRunning(child)
  }

  async killAll(): Promise<void> {
    const running = [...this.#pods.values()].flatMap(({ child }) => (child?.kill('SIGKILL') ? [child] : []))
    await Promise.all(running.map(child => once(child, 'exit')))
  }

  /** Like `kubectl exec POD -- streambus ARGS`. */
  async exec(pod: Pod, args: readonly string[], input = ''): Promise<string> {
    const env = await this.#environment(pod, pod.spec.containers[0])
    const running = promisify(execFile)(process.execPath, [...CLI, ...args], { env, timeout: 90_000 })
    running.child.stdin?.end(input)
    return (await running).stdout
  }

  async #spawn(pod: Pod, container: Container): Promise<ChildProcess> {
    const { command = ['streambus', 'start'] } = container
    const [program = '', ...args] = command.map(word => this.#localized(pod, container, word))
    const env = await this.#environment(pod, container)
    const log = fs.openSync(path.join(this.#plane.folder, `${pod.metadata.namespace}-${pod.metadata.name}.log`), 'a')
    const child = spawn(program, args, { env, stdio: ['ignore', log, log] })
    fs.closeSync(log)
    return child
  }

  async #environment(pod: Pod, container: Container): Promise<Record<string, string>> {
    const fields: Record<string, string | undefined> = {
      'metadata.name': pod.metadata.name,
      'metadata.namespace': pod.metadata.namespace,
      "metadata.labels['apps.kubernetes.io/pod-index']": String(ordinalOf(pod)),
      'spec.nodeName': pod.spec.nodeName
    }
    const env: Record<string, string> = {
      PATH: `${this.#plane.folder}:${path.dirname(process.execPath)}:/usr/bin:/bin`,
      KUBERNETES_SERVICE_HOST: '127.0.0.1',
      KUBERNETES_SERVICE_PORT: String(this.#plane.port),
      NODE_COMPILE_CACHE: path.join(this.#plane.folder, 'compile-cache'),
      STREAMBUS_DEFAULTS: inRepository('docker/defaults.yaml')
    }
    for (const { name, value, valueFrom } of container.env ?? []) {
      const { fieldRef, configMapKeyRef: entry } = valueFrom ?? {}
      const configured = entry && (await this.#dataOf(pod, `configmaps/${entry.name}`))[entry.key]
      const text = value ?? configured ?? fields[fieldRef?.fieldPath ?? ''] ?? ''
      const expanded = text.replaceAll(/\$\((\w+)\)/g, (reference, variable: string) => env[variable] ?? reference)
      // A listener on all interfaces binds the pod's address.
      env[name] = this.#localized(pod, container, expanded).replaceAll(/(?<=^|\/\/)(?=:\d)/g, addressOf(pod))
    }
    return env
  }

  /** Replaces the container's mount paths with the folders of their volumes. */
  #localized(pod: Pod, { volumeMounts }: Container, text: string): string {
    return text.replaceAll(/(?<![\w/])\/[\w./-]+/g, file => {
      const mount = volumeMounts.find(({ mountPath }) => file.startsWith(`${mountPath}/`))
      const volume = pod.spec.volumes.find(({ name }) => name === mount?.name)
      return volume === undefined ? file : this.#folderOf(pod, volume) + file.slice(mount?.mountPath.length)
    })
  }

  #folderOf({ metadata }: Pod, { name, persistentVolumeClaim }: Volume): string {
    const folder = persistentVolumeClaim?.claimName ?? `${metadata.uid}-${name}`
    return path.join(this.#plane.folder, 'volumes', metadata.namespace, folder)
  }

  async #mount(pod: Pod, volume: Volume): Promise<void> {
    const folder = this.#folderOf(pod, volume)
    fs.mkdirSync(folder, { recursive: true })
    for (const [name, content] of await this.#filesOf(pod, volume))
      fs.writeFileSync(path.join(folder, name), content, { mode: 0o640 })
  }

  /** The content of a ConfigMap or a Secret in the pod's namespace. */
  async #dataOf({ metadata }: Pod, object: string): Promise<Record<string, string>> {
    const route = `/api/v1/namespaces/${metadata.namespace}/${object}`
    return (await this.#plane.request<{ data: Record<string, string> }>('GET', route)).data
  }

  async #filesOf(pod: Pod, { configMap, secret, projected }: Volume): Promise<(readonly [string, string | Buffer])[]> {
    const namespace = `/api/v1/namespaces/${pod.metadata.namespace}`
    const entries = async (route: string): Promise<[string, string][]> => Object.entries(await this.#dataOf(pod, route))
    if (secret !== undefined)
      return (await entries(`secrets/${secret.secretName}`)).map(([name, data]) => [name, Buffer.from(data, 'base64')])
    if (configMap !== undefined) {
      const files = await entries(`configmaps/${configMap.name}`)
      return files.map(([name, text]) => [name, this.#localized(pod, pod.spec.containers[0], text)])
    }
    if (projected === undefined) return []
    const route = `${namespace}/serviceaccounts/${pod.spec.serviceAccountName}/token`
    const { status } = await this.#plane.request<{ status: { token: string } }>('POST', route, { spec: {} })
    return [['token', status.token], ...(await entries('configmaps/kube-root-ca.crt'))]
  }
}

function addressOf(pod: Pod): string {
  return `127.23.0.${ordinalOf(pod) + 1}`
}

function isRunning(child: ChildProcess | null): boolean {
  return child !== null && child.exitCode === null && child.signalCode === null
}
