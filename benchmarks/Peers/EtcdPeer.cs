using System.Diagnostics;
using System.Globalization;
using MiniMilvus.Launcher;
using MiniMilvus.Storage.Etcd;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Benchmarks.Peers;

/// <summary>An etcd cluster with its usual flushes, through this project's own client; a record is a key.</summary>
internal sealed class EtcdPeer : IAsyncDisposable
{
    private readonly PeerProcess[] _members;
    private readonly EtcdMetaStore _store;
    private readonly int _callers;
    private long _keys;

    private EtcdPeer(PeerProcess[] members, EtcdMetaStore store, int callers, string name) =>
        (_members, _store, _callers, Name) = (members, store, callers, name);

    public string Name { get; }

    public string Driving => $"{_callers} puts on their way";

    /// <summary>Null when it is not installed.</summary>
    /// <param name="members">Of its cluster, each a process on this machine.</param>
    /// <param name="callers">That wait for their puts at once.</param>
    public static async Task<EtcdPeer?> TryStartAsync(string folder, int members, int callers)
    {
        if (BackgroundProcess.Find("etcd") is not { } etcd)
        {
            return null;
        }

        Directory.CreateDirectory(folder);
        var clients = Enumerable.Range(0, members).Select(_ => $"http://127.0.0.1:{ReservedPorts.Take()}").ToList();
        var peers = clients.ConvertAll(_ => $"http://127.0.0.1:{ReservedPorts.Take()}");
        EtcdMetaStore? store = null;
        var processes = await Task.WhenAll(clients.Select((client, i) => PeerProcess.StartAsync(folder, "TERM", Command(i), async () =>
        {
            if (i == 0)
            {
                var options = new EtcdOptions { Endpoints = [client], RootPath = "bench" };
                store = await EtcdMetaStore.OpenAsync(options, TimeProvider.System, CancellationToken.None);
            }
        })));
        var told = await PeerProcess.RunAsync(TimeSpan.FromSeconds(10), etcd, "--version");
        var version = told.Split('\n')[0].Replace("etcd Version: ", "", StringComparison.Ordinal);
        return new EtcdPeer(processes, store!, callers, $"etcd {version}, {members} members");

        string[] Command(int member) =>
        [
            etcd, "--name", $"bench-{member}", "--data-dir", Path.Combine(folder, $"data-{member}"),
            "--log-level", "error", "--quota-backend-bytes", "8000000000",
            "--initial-cluster", string.Join(',', peers.Select((peer, i) => $"bench-{i}={peer}")),
            "--listen-client-urls", clients[member], "--advertise-client-urls", clients[member],
            "--listen-peer-urls", peers[member], "--initial-advertise-peer-urls", peers[member],
        ];
    }

    /// <summary>Megabytes of acknowledged records per second.</summary>
    public async Task<double> ThroughputAsync(int recordBytes, long bytes)
    {
        var perCaller = (int)(bytes / recordBytes / _callers);
        var record = RecordSet.Of(recordBytes, 1)[0];
        var began = Stopwatch.GetTimestamp();
        await Task.WhenAll(Enumerable.Range(0, _callers).Select(_ => PutAsync()));
        return (double)perCaller * _callers * recordBytes / 1e6 / Stopwatch.GetElapsedTime(began).TotalSeconds;

        async Task PutAsync()
        {
            for (var i = 0; i < perCaller; i++)
            {
                await PutOneAsync(record);
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        _store.Dispose();
        foreach (var member in _members)
        {
            await member.DisposeAsync();
        }
    }

    private async Task PutOneAsync(byte[] record)
    {
        var key = string.Create(CultureInfo.InvariantCulture, $"log/{Interlocked.Increment(ref _keys):D12}");
        await _store.TransactAsync([], [new MetaOperation.Put(key, record)], CancellationToken.None);
    }
}
