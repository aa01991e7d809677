/** A real Kubernetes cluster on test machines: a control plane, nodes with containerd, and a workstation. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { reserveAddresses } from '../../helpers/addresses.ts';
import { createLan, createMachine, type Machine } from '../../helpers/machine.ts';
import { ensureCondaPackage, ensureDebianPackages } from '../../helpers/programs.ts';

export type Cluster = {
  /** The administrator's kubeconfig. Its only context is `test`. */
  readonly kubeconfig: string;
  readonly folder: string;
  readonly control: Machine;
  readonly nodes: Readonly<Record<string, Machine>>;
  /** Has a route to the API server, and to nothing else. */
  readonly workstation: Machine;
  kubectl(args: readonly string[], input?: string): Promise<string>;
  /** Starts the API server, and waits until it is ready. */
  startApiServer(): Promise<void>;
  startKubelet(node: string): Promise<void>;
  /** Copies images from the host's engine to every node. */
  loadImages(images: readonly string[]): Promise<void>;
  end(): Promise<void>;
};

export const shippedImages = ['etcd', 'patroni', 'redis', 'backend', 'nettools'].map((name) => `paws-top/${name}`);

/** These ranges exist only inside the machines. */
const [podRange, serviceRange, apiServiceAddress] = ['10.244.0.0/16', '10.96.0.0/16', '10.96.0.1'];
const podRangeOf = (index: number): string => `10.244.${index + 1}.0/24`;
const sandboxImage = 'paws-test/sandbox:latest';
const volumesPerNode = 20;

/** The kubelet wants these values for the whole kernel (kubernetes pkg/kubelet/cm/container_manager_linux.go, setupKernelTunables). */
const kernelSettings = {
  'vm/overcommit_memory': 1,
  'vm/panic_on_oom': 0,
  'kernel/panic': 10,
  'kernel/panic_on_oops': 1,
  'kernel/keys/root_maxkeys': 1_000_000,
  'kernel/keys/root_maxbytes': 25_000_000,
};

async function installPrograms() {
  await ensureDebianPackages('containernetworking-plugins', 'catatonit');
  const specs = ['kubernetes-server=1.34', 'kubernetes-node=1.34', 'kubernetes-client=1.34', 'etcd=3.4', 'coredns'];
  const [server = '', node = '', client = '', etcd = '', dns = ''] = await Promise.all(
    specs.map((spec) => ensureCondaPackage(spec)),
  );
  // Every pod needs a first process that only waits and reaps orphans.
  const entrypoint = 'ENTRYPOINT ["/catatonit", "-P"]';
  await execa('sh', ['-c', `tar -cC /usr/bin catatonit | docker import --change '${entrypoint}' - ${sandboxImage}`]);
  return { server, node, kubectl: join(client, 'kubectl'), etcd: join(etcd, 'etcd'), coredns: join(dns, 'coredns') };
}

export async function createCluster(nodeNames: readonly string[] = ['node1', 'node2', 'node3']): Promise<Cluster> {
  const programs = await installPrograms();
  const folder = mkdtempSync(join(tmpdir(), 'paws-kubernetes-'));
  const at = (name: string): string => join(folder, name);
  const write = (name: string, content: object | string): string => {
    writeFileSync(at(name), typeof content === 'string' ? content : JSON.stringify(content));
    return at(name);
  };
  const lan = await createLan(`${(await reserveAddresses()).subnetPrefix}.9`);
  const all = await Promise.all(['control', 'workstation', ...nodeNames].map((name) => createMachine(name)));
  const [control, workstation, ...nodes] = all as [Machine, Machine, ...Machine[]];
  const addresses: string[] = [];
  for (const machine of all) addresses.push(await lan.join(machine));
  const [api = '', own = '', ...nodeAddresses] = addresses;
  await workstation.sh(`ip address flush dev eth0; ip address add ${own} peer ${api} dev eth0`);

  const openssl = (args: string) => execa('openssl', args.split(' '), { cwd: folder });
  const newKey = 'req -x509 -days 2 -nodes -newkey ec -pkeyopt ec_paramgen_curve:prime256v1';
  await openssl(`${newKey} -subj /CN=test-ca -keyout ca.key -out ca.pem`);
  await openssl('ecparam -genkey -noout -name prime256v1 -out tokens.key');
  const names = [api, apiServiceAddress, ...nodeAddresses].map((address) => `IP:${address}`).join();
  /** One certificate serves every component, as server and as client. */
  const extensions = `-addext basicConstraints=CA:FALSE -addext subjectAltName=${names}`;
  await openssl(
    `${newKey} -subj /O=system:masters/CN=admin -CA ca.pem -CAkey ca.key ${extensions} -keyout admin.key -out admin.pem`,
  );
  const embed = (name: string): string => readFileSync(at(name), 'base64');
  const kubeconfig = write('kubeconfig', {
    'current-context': 'test',
    contexts: [{ name: 'test', context: { cluster: 'test', user: 'admin' } }],
    clusters: [
      { name: 'test', cluster: { server: `https://${api}:6443`, 'certificate-authority-data': embed('ca.pem') } },
    ],
    users: [
      { name: 'admin', user: { 'client-certificate-data': embed('admin.pem'), 'client-key-data': embed('admin.key') } },
    ],
  });
  const asAdmin = `--kubeconfig=${kubeconfig}`;
  const kubectl: Cluster['kubectl'] = async (args, input = '') =>
    (await execa(programs.kubectl, [asAdmin, `--cache-dir=${at('cache')}`, ...args], { input, env: { NO_PROXY: api } }))
      .stdout;
  const flags = (values: Record<string, string>) => Object.entries(values).map(([name, value]) => `--${name}=${value}`);

  async function startApiServer(): Promise<void> {
    const [cert, key, ca, tokens] = [at('admin.pem'), at('admin.key'), at('ca.pem'), at('tokens.key')];
    await control.start(
      join(programs.server, 'kube-apiserver'),
      ...flags({
        'etcd-servers': 'http://127.0.0.1:2379',
        'advertise-address': api,
        'service-cluster-ip-range': serviceRange,
        'authorization-mode': 'RBAC',
        'client-ca-file': ca,
        'tls-cert-file': cert,
        'tls-private-key-file': key,
        'kubelet-client-certificate': cert,
        'kubelet-client-key': key,
        'kubelet-preferred-address-types': 'InternalIP',
        'service-account-issuer': 'https://kubernetes.default.svc',
        'service-account-key-file': tokens,
        'service-account-signing-key-file': tokens,
      }),
    );
    await control.until(`${programs.kubectl} ${asAdmin} get --raw /readyz`);
  }

  async function startControlPlane(): Promise<void> {
    await control.start(
      programs.etcd,
      '--data-dir=/run/etcd',
      '--unsafe-no-fsync',
      '--log-level=error',
      '--logger=zap',
    );
    await startApiServer();
    const alone = [asAdmin, '--leader-elect=false', '--secure-port=0'];
    await control.start(join(programs.server, 'kube-scheduler'), ...alone);
    await control.start(
      join(programs.server, 'kube-controller-manager'),
      ...alone,
      ...flags({ 'root-ca-file': at('ca.pem'), 'service-account-private-key-file': at('tokens.key') }),
    );
    const corefile = `. {\n kubernetes cluster.local in-addr.arpa {\n  kubeconfig ${kubeconfig} test\n }\n}\n`;
    await control.start(programs.coredns, '-conf', write('Corefile', corefile));
  }

  const containerdConfig = write(
    'containerd.toml',
    `version = 2
    root = "/var/lib/containers/containerd"
    [plugins."io.containerd.grpc.v1.cri"]
    sandbox_image = "${sandboxImage}"
    disable_apparmor = true
    restrict_oom_score_adj = true
    [plugins."io.containerd.grpc.v1.cri".cni]
    bin_dir = "/usr/lib/cni"
    conf_dir = "/run/cni-config"`,
  );
  const kubeletConfig = write('kubelet.json', {
    apiVersion: 'kubelet.config.k8s.io/v1beta1',
    kind: 'KubeletConfiguration',
    authentication: { x509: { clientCAFile: at('ca.pem') } },
    clusterDNS: [api],
    clusterDomain: 'cluster.local',
    resolvConf: '',
    failSwapOn: false,
    // The host's kernel, memory and disk are not the node's to manage.
    protectKernelDefaults: true,
    oomScoreAdj: 0,
    evictionHard: { 'memory.available': '1Mi' },
    imageGCHighThresholdPercent: 100,
  });

  async function startKubelet(name: string): Promise<void> {
    const index = nodeNames.indexOf(name);
    const own = {
      'hostname-override': name,
      'node-ip': nodeAddresses[index] ?? '',
      'root-dir': '/var/lib/containers/kubelet',
    };
    await nodes[index]?.start(join(programs.node, 'kubelet'), asAdmin, ...flags({ config: kubeletConfig, ...own }));
  }

  async function prepareNode(node: Machine, index: number): Promise<void> {
    const ipam = { type: 'host-local', subnet: podRangeOf(index), routes: [{ dst: '0.0.0.0/0' }] };
    const network = write(`${node.name}.conf`, { cniVersion: '0.4.0', name: 'pods', type: 'ptp', ipam });
    const shadows = Object.entries(kernelSettings).map(
      ([name, value], number) =>
        `echo ${value} >/run/setting${number}; mount --bind /run/setting${number} /proc/sys/${name}`,
    );
    await node.sh(`${shadows.join('\n')}
      ip route add ${serviceRange} dev eth0
      mkdir -p /run/cni-config /var/lib/containers/volumes/{1..${volumesPerNode}}; cp ${network} /run/cni-config`);
    await node.start('containerd', '--config', containerdConfig);
    await node.until('ctr version');
  }

  async function loadImages(images: readonly string[]): Promise<void> {
    await execa('docker', ['save', '--output', at('images.tar'), ...images]);
    await Promise.all(
      nodes.map((node) => node.run('ctr', '--namespace', 'k8s.io', 'images', 'import', at('images.tar'))),
    );
    rmSync(at('images.tar'));
  }

  for (const [index, address] of nodeAddresses.entries()) {
    for (const machine of [control, ...nodes].filter((each) => each !== nodes[index]))
      await machine.sh(`ip route add ${podRangeOf(index)} via ${address}`);
  }
  await Promise.all([startControlPlane(), Promise.all(nodes.map(prepareNode)).then(() => loadImages([sandboxImage]))]);
  for (const node of nodes) {
    await startKubelet(node.name);
    // The size of the connection tracking table also belongs to the whole kernel.
    const own = {
      'hostname-override': node.name,
      'cluster-cidr': podRange,
      'conntrack-max-per-core': '0',
      'oom-score-adj': '0',
    };
    await node.start(join(programs.node, 'kube-proxy'), asAdmin, ...flags(own));
  }
  await kubectl(['create', '--filename', '-'], JSON.stringify(localStorage(nodeNames)));
  await control.until(`[ "$(${programs.kubectl} ${asAdmin} get nodes | grep -c ' Ready')" = ${nodes.length} ]`);

  return {
    ...{ kubeconfig, folder, control, workstation, kubectl, startApiServer, startKubelet, loadImages },
    nodes: Object.fromEntries(nodes.map((node) => [node.name, node])),
    async end() {
      await Promise.all(all.map((machine) => machine.end()));
      await lan.end();
      rmSync(folder, { recursive: true });
    },
  };
}

/** There is no provisioner, so each node gets volumes that serve one claim each. */
function localStorage(nodeNames: readonly string[]): object {
  const storageClass = {
    apiVersion: 'storage.k8s.io/v1',
    kind: 'StorageClass',
    metadata: { name: 'folders', annotations: { 'storageclass.kubernetes.io/is-default-class': 'true' } },
    provisioner: 'kubernetes.io/no-provisioner',
    volumeBindingMode: 'WaitForFirstConsumer',
  };
  const volume = (node: string, number: number) => ({
    apiVersion: 'v1',
    kind: 'PersistentVolume',
    metadata: { name: `${node}-folder${number}` },
    spec: {
      storageClassName: 'folders',
      accessModes: ['ReadWriteOnce'],
      capacity: { storage: '5Gi' },
      local: { path: `/var/lib/containers/volumes/${number}` },
      nodeAffinity: {
        required: {
          nodeSelectorTerms: [
            { matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'In', values: [node] }] },
          ],
        },
      },
    },
  });
  const volumes = nodeNames.flatMap((node) =>
    Array.from({ length: volumesPerNode }, (_, index) => volume(node, index + 1)),
  );
  return { apiVersion: 'v1', kind: 'List', items: [storageClass, ...volumes] };
}
