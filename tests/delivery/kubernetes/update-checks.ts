// Checks updates and scaling against the real StatefulSet controller, with pods whose state the check dictates.
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import type { ControlPlane } from './control-plane.ts'
import type { PodState, Runtime } from './kubelet.ts'
import { isReady, type List, type Pod } from './objects.ts'
import { poll, Release, type Step } from './release.ts'

/** How long a check watches for a deletion that must not happen. The controller needs milliseconds. */
const WATCH_MS = 1_500

/** Like brokers, the pods are ready only while a majority of the first three runs. */
class ScriptedRuntime implements Runtime {
  readonly states = new Map<string, PodState>()
  /** Pods that do not finish terminating. */
  readonly stuck = new Set<string>()
  readonly #started = new Set<string>()

  async probe({ metadata: { name } }: Pod): Promise<PodState> {
    this.#started.add(name)
    return this.states.get(name) ?? (this.#started.size >= 2 ? 'ready' : 'running')
  }

  async stop({ metadata: { name } }: Pod): Promise<boolean> {
    this.#started.delete(name)
    return !this.stuck.has(name)
  }
}

class Scene extends Release {
  readonly runtime: ScriptedRuntime
  #revision = 0

  constructor(plane: ControlPlane, namespace: string) {
    const runtime = new ScriptedRuntime()
    super(plane, { namespace, name: 'streambus' }, runtime)
    this.runtime = runtime
  }

  async set(ordinal: number, state: PodState): Promise<void> {
    const name = `streambus-${ordinal}`
    if (state === 'ready') this.runtime.states.delete(name)
    else this.runtime.states.set(name, state)
    await poll(async () => {
      const pod = (await this.kubelet.pods()).find(({ metadata }) => metadata.name === name)
      assert.equal(pod && isReady(pod), state === 'ready')
    })
  }

  update(values: object = {}): Promise<string> {
    return this.upgrade({ podAnnotations: { revision: String(++this.#revision) }, ...values })
  }

  /** Fails if `action` deletes a pod other than those in `expected`. */
  async deletesOnly(expected: readonly string[], action: () => Promise<unknown>): Promise<void> {
    const before = this.kubelet.deleted.length
    await action()
    await sleep(WATCH_MS)
    assert.deepEqual(this.kubelet.deleted.slice(before), expected)
  }

  /** Pod 0 must be down, and the others ready. */
  async checkDrain(): Promise<void> {
    const evict = (name: string): Promise<unknown> => {
      const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name } }
      return this.plane.request(
        'POST',
        `/api/v1/namespaces/${this.namespace}/pods/${name}/eviction?dryRun=All`,
        eviction
      )
    }
    await poll(async () => void (await evict('streambus-0')))
    await assert.rejects(evict('streambus-1'), /disruption budget/)
    // A lagging broker is not ready, but the quorum needs its vote.
    await this.set(1, 'running')
    await poll(() => assert.rejects(evict('streambus-1'), /disruption budget/))
    await this.set(1, 'ready')
  }

  /** Pod 0 must be down during an update. Prolongs the instant between its deletion and its recreation. */
  async checkMissingPod(): Promise<void> {
    // No quota controller runs, so the usage stays unknown and the API server rejects every new pod.
    await this.kubectl('create', 'quota', 'no-pods', '--hard=pods=0')
    const status = JSON.stringify({ status: { hard: { pods: '0' } } })
    await this.kubectl('patch', 'quota', 'no-pods', '--subresource=status', '-p', status)
    await this.kubectl('delete', 'pod', 'streambus-0')
    await sleep(WATCH_MS)
    assert.equal((await this.kubelet.pods()).length, 2)
    const route = `/api/v1/namespaces/${this.namespace}/pods/streambus-2?dryRun=All`
    await assert.rejects(this.plane.request('DELETE', route), /the update waits until all other brokers/)
    await this.deletesOnly([], () => this.kubectl('delete', 'quota', 'no-pods'))
    // Any change to the StatefulSet ends the controller's backoff.
    await this.kubectl('annotate', 'sts', 'streambus', 'quota=deleted')
    await this.set(0, 'exited')
  }

  /** Waits until the API server enforces the policies, or no longer does. A pod other than the last must be down. */
  guarded(isExpected: boolean): Promise<void> {
    return poll(async () => {
      const route = `/api/v1/namespaces/${this.namespace}/pods/streambus-2?dryRun=All`
      const problem = await this.plane.request('DELETE', route).then(() => '', String)
      assert.equal(problem.includes('the update waits'), isExpected, problem)
    })
  }
}

export async function checkUpdates(plane: ControlPlane, step: Step): Promise<void> {
  await plane.createNamespace('updates')
  const scene = new Scene(plane, 'updates')
  try {
    await checkGuard(scene, step)
    await checkRecovery(scene, step)
    await checkScaling(scene, step)
  } finally {
    await scene.kubelet.stop()
  }
}

async function checkGuard(scene: Scene, step: Step): Promise<void> {
  await step('the first start does not wait for a quorum', async () => {
    await scene.upgrade({ updates: { minReadySeconds: 0 } })
    await scene.rolledOut()
  })
  await step('an update replaces one pod at a time', async () => {
    assert.deepEqual(await scene.deletedBy(() => scene.update()), [2, 1, 0])
    assert.equal(scene.kubelet.unreadyMax, 1)
  })
  await step('an update pauses while pod 0 is down, and an event says why', async () => {
    await scene.set(0, 'exited')
    await scene.deletesOnly([], () => scene.update())
    const events = await scene.plane.request<List<{ message: string }>>('GET', '/api/v1/namespaces/updates/events')
    assert.ok(events.items.some(({ message }) => message.includes('the update waits until')))
  })
  await step('it stays paused while pod 0 is recreated, and while pod 2 runs but lags', async () => {
    for (let round = 0; round < 3; round++)
      await scene.deletesOnly(['streambus-0'], () => scene.kubectl('delete', 'pod', 'streambus-0', '--wait=false'))
    await scene.deletesOnly([], () => scene.set(2, 'running'))
    await scene.deletesOnly([], () => scene.set(2, 'ready'))
  })
  await step('meanwhile a drain can evict the broker that is down, but no other', () => scene.checkDrain())
  await step('it continues when pod 0 is ready', async () => {
    assert.deepEqual(await scene.deletedBy(() => scene.set(0, 'ready')), [2, 1])
  })
  await step('an update pauses while pod 0 is terminating but still reported ready', async () => {
    scene.runtime.stuck.add('streambus-0')
    await scene.kubectl('delete', 'pod', 'streambus-0', '--wait=false')
    await scene.deletesOnly([], () => scene.update())
    assert.deepEqual(await scene.deletedBy(async () => scene.runtime.stuck.clear()), [0, 2, 1])
  })
}

async function checkRecovery(scene: Scene, step: Step): Promise<void> {
  await step('a revision that does not start stops at one pod, and the next one replaces it', async () => {
    await scene.set(2, 'exited')
    await scene.deletesOnly(['streambus-2'], () => scene.update())
    await scene.deletesOnly(['streambus-2'], () => scene.update())
    assert.deepEqual(await scene.deletedBy(() => scene.set(2, 'ready')), [1, 0])
  })
  await step('all pods return after a full outage', async () => {
    assert.equal((await scene.deletedBy(() => scene.kubectl('delete', 'pod', '--all', '--wait=false'))).length, 3)
  })
  await step('the guard works after a reinstallation, also while pod 0 does not exist', async () => {
    await scene.plane.run('helm', ['uninstall', 'streambus', '--namespace=updates'])
    await poll(async () => assert.deepEqual(await scene.kubelet.pods(), []))
    // The API server notices within a second that the policies are gone.
    await sleep(WATCH_MS)
    await scene.deletedBy(() => scene.upgrade({ updates: { minReadySeconds: 0 } }))
    await scene.set(0, 'exited')
    await scene.guarded(true)
    await scene.deletesOnly([], () => scene.update())
    await scene.checkMissingPod()
    assert.deepEqual(await scene.deletedBy(() => scene.set(0, 'ready')), [2, 1])
  })
}

async function checkScaling(scene: Scene, step: Step): Promise<void> {
  await step('scaling up restarts no pod', async () => {
    assert.deepEqual(await scene.deletedBy(() => scene.upgrade({ replicas: 5 })), [])
  })
  await step('without the hook, scaling down is rejected until the removed brokers have exited', async () => {
    await scene.deletedBy(() => scene.upgrade({ scaleDown: { decommission: false } }))
    await scene.set(4, 'exited')
    await assert.rejects(scene.upgrade({ replicas: 3 }), /streambus cluster leave 3/)
    await scene.set(3, 'exited')
    assert.deepEqual(new Set(await scene.deletedBy(() => scene.upgrade({ replicas: 3 }))), new Set([3, 4]))
  })
  await step('with OnDelete, an update deletes no pod', async () => {
    await scene.deletesOnly([], () => scene.update({ updates: { strategy: 'OnDelete' } }))
  })
}

/** `previous` is the cluster overlay of an earlier release, to upgrade from. */
export async function checkManifests(plane: ControlPlane, step: Step, previous?: string): Promise<void> {
  const overlay = 'deploy/kubernetes/cluster'
  await plane.createNamespace('manifests')
  const scene = new Scene(plane, 'manifests')
  const patch = (spec: object): Promise<string> =>
    scene.kubectl('patch', 'sts', 'streambus', '-p', JSON.stringify({ spec }))
  const restart = (): Promise<string> => patch({ template: { metadata: { annotations: { at: String(Date.now()) } } } })
  try {
    await step('without the guard, Kubernetes replaces pod 2 while pod 0 is down', async () => {
      await scene.kubectl('apply', '-f', `${overlay}/statefulset-watch.yaml`)
      await scene.kubectl('apply', '-k', previous ?? overlay)
      await scene.kubectl('delete', 'validatingadmissionpolicybindings', '-l', 'app=streambus')
      await patch({ minReadySeconds: 0 })
      await scene.rolledOut()
      await scene.set(0, 'exited')
      await scene.guarded(false)
      await restart()
      await poll(async () => assert.equal(scene.kubelet.deleted[0], 'streambus-2'))
      await scene.deletedBy(() => scene.set(0, 'ready'))
    })
    await step('kubectl apply -k upgrades that installation, and its updates then pause', async () => {
      await scene.kubectl('apply', '-k', overlay)
      await scene.deletedBy(() => patch({ minReadySeconds: 0 }))
      await scene.set(0, 'exited')
      await scene.guarded(true)
      await scene.checkDrain()
      await scene.deletesOnly([], restart)
      await scene.checkMissingPod()
      assert.deepEqual(await scene.deletedBy(() => scene.set(0, 'ready')), [2, 1])
    })
    await step('Helm adopts it with its volumes', async () => {
      const claims = (): Promise<string> => scene.kubectl('get', 'pvc', '-o', 'jsonpath={.items[*].metadata.uid}')
      const before = await claims()
      const isHelm3 = (await plane.run('helm', ['version', '--short'])).startsWith('v3')
      const options = ['--take-ownership', ...(isHelm3 ? [] : ['--force-conflicts'])]
      await scene.deletedBy(() => scene.upgrade({ updates: { minReadySeconds: 0 } }, ...options))
      await scene.kubectl('delete', '-f', `${overlay}/update-guard.yaml`)
      assert.equal(await claims(), before)
    })
    await step('the other overlays are accepted', async () => {
      await plane.createNamespace('overlays')
      for (const folder of ['deploy/kubernetes', 'deploy/kubernetes/operator'])
        await plane.run('kubectl', ['apply', '--namespace=overlays', '--dry-run=server', '-k', folder])
    })
  } finally {
    await scene.kubelet.stop()
  }
}
