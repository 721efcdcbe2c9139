namespace MiniMilvus.Freshness.Soak;

/// <summary>Keeps the version of every row of a collection, from a named subscription. A gap or a repeated change is a violation.</summary>
internal sealed class Subscriber(Trial trial, DocumentCollection collection)
{
    private const string Name = "soak";
    private readonly Dictionary<long, int> _versions = [];
    private SubscriptionStart _position = SubscriptionStart.Snapshot;

    /// <summary>Continues from the last event, and returns at the first watermark for which <paramref name="isDone"/> holds.</summary>
    public async Task FollowAsync(Func<ulong, bool> isDone, CancellationToken ct)
    {
        await foreach (var change in collection.Reader.SubscribeAsync(_position, Name, ct))
        {
            _position = SubscriptionStart.After(change.Token);
            switch (change.Operation)
            {
                case ChangeOperation.Insert or ChangeOperation.Upsert:
                    Passage.Of(change.Fields.Column<long>("id").Data, change.Fields).ForEach(row => Apply(row.Key, row.Version));
                    break;
                case ChangeOperation.Delete:
                    change.Keys.LongIds!.ToList().ForEach(key => Apply(key, version: null));
                    break;
                case ChangeOperation.Watermark when isDone(change.Timestamp):
                    return;
                case ChangeOperation.Watermark:
                    await collection.Reader.AcknowledgeAsync(Name, change.Token, ct);
                    break;
            }
        }
    }

    public void Compare(Dictionary<long, int> stored)
    {
        if (!_versions.Where(row => !DocumentLedger.IsDeleted(row.Value)).ToHashSet().SetEquals(stored))
        {
            trial.Violation("the subscriber's copy differs from the collection");
        }
    }

    /// <param name="version">Null for a delete.</param>
    private void Apply(long key, int? version)
    {
        var expected = _versions.GetValueOrDefault(key) + 1;
        if (version != (DocumentLedger.IsDeleted(expected) ? null : expected))
        {
            trial.Violation($"the subscriber expected version {expected} of row {key}, found {(version is null ? "a delete" : version)}");
        }

        _versions[key] = version ?? expected;
    }
}
