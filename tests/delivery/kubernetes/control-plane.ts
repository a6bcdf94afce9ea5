// Runs etcd, kube-apiserver and kube-controller-manager on loopback, and kubectl and helm against them.
import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { createPrivateKey, randomUUID } from 'node:crypto'
import { once } from 'node:events'
import fs from 'node:fs'
import https from 'node:https'
import path from 'node:path'
import { text } from 'node:stream/consumers'
import { promisify } from 'node:util'
import { freePort } from '@streambus/testkit'
import { eventually } from '../../../tools/wait.ts'
import { issue } from '../../clients/security/pki.ts'
import { REPOSITORY } from '../stack/files.ts'

export const PROGRAMS = ['etcd', 'kube-apiserver', 'kube-controller-manager', 'kubectl', 'helm']
export const WAIT_MS = 60_000
const CONTROLLERS = 'statefulset,job,serviceaccount,garbagecollector,disruption,root-ca-cert-publisher'

export class ControlPlane {
  readonly folder: string
  /** The API server's port, or 0 before `start`. */
  port = 0
  readonly #ca = issue('Kubernetes CA', null)
  readonly #agent = new https.Agent({ ca: this.#ca.certificate, keepAlive: true })
  readonly #tokens = { admin: randomUUID(), controller: randomUUID() }
  readonly #children: ChildProcess[] = []

  /** `folder` receives the data and one log for each program. */
  constructor(folder: string) {
    this.folder = folder
  }

  async start(): Promise<void> {
    const [etcd, peer] = [`http://127.0.0.1:${await freePort()}`, `http://127.0.0.1:${await freePort()}`]
    this.port = await freePort()
    this.#spawn('etcd', [
      `--data-dir=${this.folder}/etcd`,
      `--listen-client-urls=${etcd}`,
      `--advertise-client-urls=${etcd}`,
      `--listen-peer-urls=${peer}`,
      `--initial-advertise-peer-urls=${peer}`,
      `--initial-cluster=default=${peer}`
    ])
    const server = issue('kube-apiserver', this.#ca)
    const key = this.#write('server.key', createPrivateKey(server.key).export({ type: 'sec1', format: 'pem' }))
    const { admin, controller } = this.#tokens
    const users = `${admin},admin,1,system:masters\n${controller},system:kube-controller-manager,2\n`
    this.#spawn('kube-apiserver', [
      `--etcd-servers=${etcd}`,
      '--bind-address=127.0.0.1',
      '--advertise-address=127.0.0.1',
      '--endpoint-reconciler-type=none',
      `--secure-port=${this.port}`,
      `--tls-cert-file=${this.#write('server.crt', server.certificate)}`,
      `--tls-private-key-file=${key}`,
      `--token-auth-file=${this.#write('tokens.csv', users)}`,
      '--authorization-mode=RBAC',
      '--service-account-issuer=streambus-test',
      `--service-account-key-file=${key}`,
      `--service-account-signing-key-file=${key}`,
      '--service-node-port-range=1024-65535',
      '--service-cluster-ip-range=10.96.0.0/24'
    ])
    await eventually(() => this.request('GET', '/readyz?verbose').then(() => {}), WAIT_MS)
    this.#writeKubeconfig('admin')
    this.#spawn('kube-controller-manager', [
      `--kubeconfig=${this.#writeKubeconfig('controller')}`,
      `--controllers=${CONTROLLERS}`,
      `--root-ca-file=${this.#write('ca.crt', this.#ca.certificate)}`,
      '--use-service-account-credentials',
      '--leader-elect=false',
      '--secure-port=0'
    ])
  }

  async stop(): Promise<void> {
    this.#agent.destroy()
    const running = this.#children.filter(child => child.kill('SIGKILL'))
    await Promise.all(running.map(child => once(child, 'exit')))
  }

  /** Calls the API as the administrator. PATCH is a merge patch. Throws with the response unless it succeeds. */
  async request<T = unknown>(method: string, route: string, body?: object): Promise<T> {
    const payload = body === undefined ? '' : JSON.stringify(body)
    const headers = {
      authorization: `Bearer ${this.#tokens.admin}`,
      'content-type': method === 'PATCH' ? 'application/merge-patch+json' : 'application/json',
      'content-length': Buffer.byteLength(payload)
    }
    const sent = https.request(`https://127.0.0.1:${this.port}${route}`, { method, headers, agent: this.#agent })
    const [response] = await once(sent.end(payload), 'response')
    const content = await text(response)
    if (response.statusCode >= 300) throw new Error(`${method} ${route}: ${response.statusCode} ${content}`)
    return (content.startsWith('{') ? JSON.parse(content) : content) as T
  }

  /** Runs kubectl or helm in the repository and returns its output. Throws with stderr if it fails. */
  async run(program: 'kubectl' | 'helm', args: readonly string[], input = ''): Promise<string> {
    const running = promisify(execFile)(program, [`--kubeconfig=${this.folder}/admin.kubeconfig`, ...args], {
      cwd: REPOSITORY,
      env: this.#environment()
    })
    running.child.stdin?.end(input)
    const { stdout, stderr } = await running
    if (stderr.includes('PodSecurity')) throw new Error(stderr)
    return stdout
  }

  /** Creates a namespace under Pod Security `restricted`. */
  async createNamespace(name: string): Promise<void> {
    const labels = {
      'pod-security.kubernetes.io/enforce': 'restricted',
      'pod-security.kubernetes.io/warn': 'restricted'
    }
    await this.request('POST', '/api/v1/namespaces', { metadata: { name, labels } })
    const account = `/api/v1/namespaces/${name}/serviceaccounts/default`
    await eventually(() => this.request('GET', account).then(() => {}), WAIT_MS)
  }

  /** Omits the caller's variables and home directory, which may point to a real cluster. */
  #environment(): NodeJS.ProcessEnv {
    return { PATH: process.env['PATH'], HOME: this.folder }
  }

  #spawn(program: string, args: readonly string[]): void {
    const log = fs.openSync(path.join(this.folder, `${program}.log`), 'w')
    this.#children.push(spawn(program, args, { env: this.#environment(), stdio: ['ignore', log, log] }))
    fs.closeSync(log)
  }

  #writeKubeconfig(user: 'admin' | 'controller'): string {
    const ca = Buffer.from(this.#ca.certificate).toString('base64')
    const cluster = { server: `https://127.0.0.1:${this.port}`, 'certificate-authority-data': ca }
    const config = {
      apiVersion: 'v1',
      kind: 'Config',
      clusters: [{ name: 'test', cluster }],
      users: [{ name: user, user: { token: this.#tokens[user] } }],
      contexts: [{ name: 'test', context: { cluster: 'test', user } }],
      'current-context': 'test'
    }
    return this.#write(`${user}.kubeconfig`, JSON.stringify(config))
  }

  #write(name: string, content: string | Buffer): string {
    const file = path.join(this.folder, name)
    fs.writeFileSync(file, content, { mode: 0o600 })
    return file
  }
}
