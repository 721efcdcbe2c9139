using MiniMilvus.Core.Errors;
using MiniMilvus.LiveView.Cluster;

namespace MiniMilvus.Host.Cluster;

/// <summary>
/// The workload of <c>cluster up --demo</c>. A writer adds rows with the keys 0, 1, 2 and so on, and an independent reader fetches the
/// acknowledged keys with Strong queries. A row counts as lost once any such query misses it.
/// </summary>
internal sealed class DemoWorkload(Func<DemoClient> connect, TimeProvider time, int rowsMax = 360_000)
{
    public const string Collection = "minimilvus_demo";

    /// <summary>The description that distinguishes the collection of an earlier run from a user's.</summary>
    private const string Marker = "Created by minimilvus cluster up --demo, and replaced by its next run";
    private const string NameMember = $"\"collectionName\": \"{Collection}\"";
    private const int BatchRows = 10, WindowRows = 1000;

    private static readonly TimeSpan s_interval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan s_setupTimeout = TimeSpan.FromMinutes(1);
    private readonly DemoClient _setup = connect(), _writer = connect(), _reader = connect();
    private readonly HashSet<int> _lost = [];
    private volatile int _acknowledged, _checked;
    private volatile string? _stopReason;
    private int _sweep;

    /// <param name="since">Pauses that ended before this time are ignored.</param>
    public DemoView View(DateTimeOffset since)
    {
        lock (_lost)
        {
            return new(_acknowledged, _checked, _lost.Count, _writer.View(since), _reader.View(since))
            {
                Notice = _stopReason ?? _setup.View(since).Error,
            };
        }
    }

    /// <summary>Runs until it is canceled, or returns the reason why it cannot continue.</summary>
    public async Task<string> RunAsync(CancellationToken ct)
    {
        try
        {
            await CreateAsync(ct);
            using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
            Task[] loops = [RepeatAsync(WriteAsync, stop.Token), RepeatAsync(CheckAsync, stop.Token)];
            await Task.WhenAny(loops);
            stop.Cancel();
            await Task.WhenAll(loops);
        }
        catch (MiniMilvusException e)
        {
            _stopReason = $"The demo has stopped: {e.Message}";
        }

        return _stopReason!;
    }

    internal Task CreateAsync(CancellationToken ct) => _setup.RetryAsync(async attempt =>
    {
        const string Named = "{" + NameMember + "}";
        if ((await _setup.PostAsync("collections/has", Named, attempt)).GetProperty("has").GetBoolean())
        {
            if (!(await _setup.PostAsync("collections/describe", Named, attempt)).GetProperty("description").ValueEquals(Marker))
            {
                throw MiniMilvusException.Invalid($"it did not create the collection '{Collection}'; rename that, or use another --data");
            }

            await _setup.PostAsync("collections/drop", Named, attempt);
        }

        // If a user's collection takes the name later, it rejects the rows because of these field names.
        await _setup.PostAsync("collections/create", $$"""
            { {{NameMember}}, "description": "{{Marker}}", "primaryFieldName": "demo_id", "vectorFieldName": "demo_vector",
              "dimension": 2, "metricType": "L2", "params": { "shardsNum": 2 } }
            """, attempt);
    }, s_setupTimeout, ct);

    /// <summary>Upserts, because a failed attempt may have been applied.</summary>
    internal async Task WriteAsync(CancellationToken ct)
    {
        if (_acknowledged >= rowsMax)
        {
            _stopReason = "The writer has reached its row limit. Restart the cluster to run it again.";
            return;
        }

        var rows = Enumerable.Range(_acknowledged, BatchRows).Select(key => $$"""{ "demo_id": {{key}}, "demo_vector": [{{key}}, 0] }""");
        var upsert = $$"""{ {{NameMember}}, "data": [{{string.Join(',', rows)}}] }""";
        await _writer.RetryAsync(attempt => _writer.PostAsync("entities/upsert", upsert, attempt), s_timeout, ct);
        _acknowledged += BatchRows;
    }

    /// <summary>Reads the new rows, and the next window of a sweep over the old ones, which a failover could still lose.</summary>
    internal Task CheckAsync(CancellationToken ct) => _reader.RetryAsync(async attempt =>
    {
        var (newEnd, oldEnd) = (Math.Min(_checked + WindowRows, _acknowledged), Math.Min(_sweep + WindowRows, _checked));
        var found = await _reader.PostAsync("entities/query", $$"""
            { {{NameMember}}, "consistencyLevel": "Strong", "outputFields": ["demo_id"], "limit": {{2 * WindowRows}},
              "filter": "(demo_id >= {{_sweep}} and demo_id < {{oldEnd}}) or (demo_id >= {{_checked}} and demo_id < {{newEnd}})" }
            """, attempt);
        var expected = Enumerable.Range(_sweep, oldEnd - _sweep).Concat(Enumerable.Range(_checked, newEnd - _checked));
        lock (_lost)
        {
            _lost.UnionWith(expected.Except(found.EnumerateArray().Select(row => row.GetProperty("demo_id").GetInt32())));
            (_sweep, _checked) = (oldEnd == _checked ? 0 : oldEnd, newEnd);
        }
    }, s_timeout, ct);

    private async Task RepeatAsync(Func<CancellationToken, Task> step, CancellationToken ct)
    {
        while (true)
        {
            await step(ct);
            await Task.Delay(s_interval, time, ct);
        }
    }
}
