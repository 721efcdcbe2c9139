using MiniMilvus.Conformance.S3;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Storage.S3;
using MiniMilvus.Woodpecker;
using MiniMilvus.Woodpecker.Blocks;
using MiniMilvus.Woodpecker.Objects;

namespace MiniMilvus.Conformance.Standalone;

[Collection(MinioBucketTests.Name)]
public sealed class MinioLogTests(MinioBucket bucket) : DurableLogConformance, IAsyncLifetime
{
    private S3ObjectStore _store = null!;

    protected override string Location => $"s3://{_store.Options.Bucket}/{_store.Options.RootPath}?endpoint={_store.Options.Endpoint}";

    public async ValueTask InitializeAsync() =>
        _store = await S3ObjectStore.OpenAsync(await bucket.OptionsAsync(), TimeProvider.System, default);

    public ValueTask DisposeAsync()
    {
        _store.Dispose();
        return ValueTask.CompletedTask;
    }

    [Fact]
    public async Task Second_opener_sees_every_entry_and_fences_an_owner_that_has_not_noticed()
    {
        var rarelyPolling = Options with { ForeignPollIntervalMax = TimeSpan.FromMinutes(1) };
        await using var first = await DurableLog.OpenAsync(_store.Options, Name, rarelyPolling);
        var position = await first.AppendAsync(Entry(1));
        await using var second = await OpenAsync();
        await second.AppendAsync(Entry(2));

        await Expect.KindAsync(ErrorKind.Fenced, () => ReplayAsync(first));
        await Expect.KindAsync(ErrorKind.Fenced, () => first.TruncateAsync(position.Next));
        await Expect.KindAsync(ErrorKind.Fenced, () => first.AppendAsync(Entry(3)));
        Assert.Equal([1, 2], await ReplayAsync(second));
    }

    [Fact]
    public async Task Tail_of_an_idle_owner_fails_after_a_takeover()
    {
        await using var first = await OpenAsync();
        var tail = first.TailAsync().CountAsync().AsTask();
        await using var second = await OpenAsync();
        await Expect.KindAsync(ErrorKind.Fenced, () => tail.WaitAsync(Patience));
    }

    [Fact]
    public async Task Racing_openers_get_distinct_terms_and_lose_no_acknowledged_entry()
    {
        var acked = new List<(long Term, int Number)>();
        for (var round = 0; round < (Environment.GetEnvironmentVariable("MINIMILVUS_LONG") == "1" ? 40 : 3); round++)
        {
            var winners = (await Task.WhenAll(RaceAsync(2 * round), RaceAsync((2 * round) + 1))).OfType<(long, int)>().ToList();
            Assert.NotEmpty(winners);
            acked.AddRange(winners);
        }

        Assert.Distinct(acked.Select(a => a.Term));
        var expected = acked.Order().Select(a => a.Number).ToList();
        await using var last = await OpenAsync();
        Assert.Equal(expected, (await ReplayAsync(last)).Where(expected.Contains));

        async Task<(long, int)?> RaceAsync(int number)
        {
            try
            {
                await using var log = await OpenAsync();
                await log.AppendAsync(Entry(number));
                return (log.Term.Value, number);
            }
            catch (MiniMilvusException e) when (e.Kind == ErrorKind.Fenced)
            {
                return null;
            }
        }
    }

    [Fact]
    public async Task Bucket_of_a_server_is_rejected_and_unchanged()
    {
        using var meta = new MemoryMetaStore(TimeProvider.System);
        await DeploymentMark.RequireAsync(meta, _store, "bucket", "id", _ => new(false), default);
        var before = await _store.ListAsync("", default).ToListAsync();
        await Expect.KindAsync(ErrorKind.Invalid, OpenAsync);
        Assert.Equal(before, await _store.ListAsync("", default).ToListAsync());
    }

    [Fact]
    public async Task Metadata_object_of_release_0_4_becomes_a_journal_and_that_release_is_shut_out()
    {
        await using (var first = await OpenAsync())
        {
            await first.AppendAsync(Entry(1));
        }

        var journal = new BucketJournal(_store, "log-journal/orders/", TimeProvider.System);
        await journal.CatchUpAsync(default);
        await DeleteMetadataAsync();
        await _store.PutAsync("log-meta/orders", new(journal.Read(s => MetaSnapshotFormat.Encode(0, s))), PutCondition.Always, default);
        await using var reader = await OpenReaderAsync();
        Assert.Equal([1], await NumbersAsync(reader.ReplayAsync()));

        await using var second = await OpenAsync();
        await second.AppendAsync(Entry(2));
        Assert.Equal(2, second.Term.Value);
        Assert.Equal([1, 2], await NumbersAsync(reader.ReplayAsync()));
        var retired = await _store.GetAsync("log-meta/orders", default);
        Expect.Kind(ErrorKind.Corrupted, () => MetaSnapshotFormat.Decode(0, retired.Span, "as release 0.4 reads it"));
    }

    [Fact]
    public async Task Reader_ignores_blocks_that_a_takeover_discards()
    {
        await using var first = await OpenAsync();
        await using var reader = await OpenReaderAsync();
        await using var tail = reader.TailAsync().GetAsyncEnumerator();
        Assert.Equal(await first.AppendAsync(Entry(0)), await NextAsync(tail));
        await PutUnacknowledgedAsync(2); // It overtook block 1.
        Assert.Equal([0], await NumbersAsync(reader.ReplayAsync()));

        await using var second = await OpenAsync();
        await PutUnacknowledgedAsync(1); // It arrives after compaction has deleted the footer.
        Assert.Equal(await second.AppendAsync(Entry(3)), await NextAsync(tail));

        ValueTask<ObjectInfo> PutUnacknowledgedAsync(int number)
        {
            var block = EncodedBlock.Encode([Entry(number)], 0, 1, new LogPosition(0, number), 1, new LogPosition(0, 1));
            var bytes = BlockObjects.Encode(block, Name, number);
            return _store.PutAsync(LogObjectKeys.Block(Name, 0, number), bytes, PutCondition.Always, default);
        }
    }

    [Fact]
    public async Task Reader_reports_a_lost_block_instead_of_ending_there()
    {
        await using var log = await OpenAsync();
        await log.AppendAsync(Entry(0));
        await log.AppendAsync(Entry(1));
        await _store.DeleteAsync(LogObjectKeys.Block(Name, 0, 0), default);
        await using var reader = await OpenReaderAsync();
        await Expect.KindAsync(ErrorKind.Corrupted, () => NumbersAsync(reader.ReplayAsync()));
    }

    protected override Task<DurableLog> OpenAsync(WoodpeckerOptions options) => DurableLog.OpenAsync(_store.Options, Name, options);

    protected override Task<DurableLogReader> OpenReaderAsync() => DurableLogReader.OpenAsync(_store.Options, Name, ReaderOptions);

    protected override async Task<List<string>> ListStoredAsync() =>
        await _store.ListAsync("", default).Select(o => $"{o.Key} {o.ETag}").ToListAsync();

    protected override async Task<Func<Task>> BackUpMetadataAsync()
    {
        var copies = await _store.ListAsync("log-", default)
            .Select(async (info, ct) => (info.Key, await _store.GetAsync(info.Key, ct))).ToListAsync();
        return async () =>
        {
            await DeleteMetadataAsync();
            foreach (var (key, bytes) in copies)
            {
                await _store.PutAsync(key, new(bytes), PutCondition.Always, default);
            }
        };
    }

    protected override async Task DeleteMetadataAsync()
    {
        foreach (var info in await _store.ListAsync("log-", default).ToListAsync())
        {
            await _store.DeleteAsync(info.Key, default);
        }
    }
}
