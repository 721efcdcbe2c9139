using MiniMilvus.Client;

namespace MiniMilvus.Pipeline;

/// <summary>Both jobs compare what is stored with what should be, and replace the documents that differ. A restart does the same.</summary>
internal static class Jobs
{
    private const int LogicalBits = 18; // A timestamp is milliseconds, followed by a counter.
    private static readonly TimeSpan s_interval = TimeSpan.FromSeconds(1);

    /// <summary>Applies each commit to the collection that has the alias, and then waits for new commits.</summary>
    public static async Task SyncAsync(MilvusClient client, string alias, GitRepository repository)
    {
        while (true)
        {
            var index = await DocumentIndex.OpenAsync(client, alias);
            index.Report("syncing");
            var commit = await index.ReadCommitAsync();
            var pending = repository.CommitsAfter(commit);
            while (await client.DescribeAliasAsync(alias) == index.Collection.Name)
            {
                if (!pending.TryDequeue(out var next))
                {
                    await Task.Delay(s_interval);
                    pending = new(repository.CommitsAfter(commit).Where(id => id != commit));
                    continue;
                }

                commit = next;
                var documents = repository.Documents(commit);
                foreach (var path in index.ChangedPaths(documents))
                {
                    var version = documents.GetValueOrDefault(path);
                    await index.ReplaceAsync(path, version, version is null ? [] : repository.Passages(path, version));
                    index.ReportEverySecond($"at {commit[..8]}, {pending.Count + 1} commits behind");
                }

                await index.SaveCommitAsync(commit);
                if (pending.Count == 0)
                {
                    index.Report($"at {commit[..8]}, up to date");
                }
            }
        }
    }

    /// <summary>Fills a collection with another model while the current one keeps changing, and moves the alias to it.</summary>
    public static async Task SwitchModelAsync(MilvusClient client, string alias, Model model)
    {
        var source = await DocumentIndex.OpenAsync(client, alias);
        if (source.Model != model)
        {
            var target = await DocumentIndex.OpenAsync(client, await DocumentIndex.CreateAsync(client, alias, model));
            await CatchUpAsync(source, target);
            await target.SaveCommitAsync(await source.ReadCommitAsync());
            await client.AlterAliasAsync(target.Collection.Name, alias); // From here on, only the sync job writes to the target.
        }

        Console.WriteLine($"{alias} now uses {model.Name}");
    }

    private static async Task CatchUpAsync(DocumentIndex source, DocumentIndex target)
    {
        HashSet<string> changed = [];
        var isCompared = false;
        var lastWrite = 0UL;
        await foreach (var change in source.Collection.SubscribeAsync(SubscriptionStart.Now))
        {
            if (change.Operation != ChangeOperation.Watermark)
            {
                var keys = change.Fields.Count > 0 ? change.Fields.Column<string>("id").Data : change.Keys.StringIds ?? [];
                changed.UnionWith(keys.Select(key => key[..key.LastIndexOf('#')]));
                continue;
            }

            // The comparison follows the first watermark, so a change is either in it or still to come in the stream.
            if (!isCompared)
            {
                isCompared = true;
                changed.UnionWith(target.ChangedPaths(await source.ReadVersionsAsync()));
            }

            foreach (var (copied, path) in changed.Index())
            {
                var (version, passages) = await source.ReadAsync(path);
                lastWrite = await target.ReplaceAsync(path, version, passages);
                target.ReportEverySecond($"{changed.Count - copied - 1} documents to copy, {Lag().TotalSeconds:F0} s behind");
            }

            changed.Clear();
            if (Lag() < s_interval)
            {
                return;
            }

            // Both timestamps are the server's. Ours cannot be compared with its clock, which even runs slow after a restart.
            TimeSpan Lag() => TimeSpan.FromMilliseconds((long)(lastWrite >> LogicalBits) - (long)(change.Timestamp >> LogicalBits));
        }

        throw new InvalidOperationException($"{source.Collection.Name} was dropped");
    }
}
