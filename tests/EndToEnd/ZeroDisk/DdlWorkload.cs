using Grpc.Core;
using MiniMilvus.Client;
using MiniMilvus.EndToEnd.Chaos;

namespace MiniMilvus.EndToEnd;

/// <summary>Creates and drops collections on one server after another, and checks that no acknowledged change is undone.</summary>
internal sealed class DdlWorkload
{
    public const string NeverCreated = "late";
    private const int CollectionsKept = 2;
    private readonly Lock _lock = new();

    // A collection whose last request has an unknown outcome is in neither set.
    private readonly HashSet<string> _existing = [], _dropped = [NeverCreated];
    private int _lastName;

    public int Changes { get; private set; }

    public static Task CreateAsync(MilvusClient client, string name) => client.CreateCollectionAsync(
        name, [FieldSchema.Create<long>("id", isPrimaryKey: true), FieldSchema.CreateFloatVector("vector", dimension: 2)]);

    /// <param name="fault">Cancelled before the server is killed or frozen. The running request continues and may fail.</param>
    public async Task RunAsync(ServerProcess server, CancellationToken fault)
    {
        using var client = server.Connect();
        try
        {
            while (!fault.IsCancellationRequested)
            {
                var listed = await client.ListCollectionsAsync(CancellationToken.None);
                fault.ThrowIfCancellationRequested();
                var found = listed.Select(c => c.Name).Except([ChaosClient.Collection]).Order(StringComparer.Ordinal).ToList();
                lock (_lock)
                {
                    Assert.Empty(_existing.Except(found));
                    Assert.Empty(_dropped.Intersect(found));
                }

                foreach (var old in found.SkipLast(CollectionsKept))
                {
                    await ChangeAsync(old, _dropped, () => client.GetCollection(old).DropAsync(CancellationToken.None));
                }

                var name = $"c{Interlocked.Increment(ref _lastName):D6}";
                await ChangeAsync(name, _existing, () => CreateAsync(client, name));
                await Task.Delay(500, fault);
            }
        }
        catch (Exception e) when (e is MilvusException or RpcException or OperationCanceledException or TimeoutException
            && fault.IsCancellationRequested)
        {
            return;
        }

        async Task ChangeAsync(string name, HashSet<string> result, Func<Task> request)
        {
            lock (_lock)
            {
                _existing.Remove(name);
            }

            await request();
            lock (_lock)
            {
                fault.ThrowIfCancellationRequested(); // A reply after the thaw may be older than the successor's changes.
                result.Add(name);
                Changes++;
            }
        }
    }
}
