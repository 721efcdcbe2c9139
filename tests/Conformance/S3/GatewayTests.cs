using System.Diagnostics;
using System.Text;
using System.Text.RegularExpressions;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Storage.S3;

namespace MiniMilvus.Conformance.S3;

/// <summary>D3: only the store's own answer counts. Each test runs against MinIO behind a faulty gateway.</summary>
[Collection(MinioBucketTests.Name)]
public sealed class GatewayTests(MinioBucket bucket)
{
    private static readonly bool s_isLong = Environment.GetEnvironmentVariable("MINIMILVUS_LONG") == "1";

    private static readonly (string Name, Func<IObjectStore, Task<string>> Run, string Answer)[] s_operations =
    [
        ("put", s => PutAsync(s, "a", PutCondition.Always), "done"),
        ("put if absent", s => PutAsync(s, "a", PutCondition.Absent), "Conflict"),
        ("put if match", s => PutAsync(s, "a", new PutCondition.IfMatch("0")), "Conflict"),
        ("get", async s => Encoding.ASCII.GetString((await s.GetAsync("a", default)).Span), "content"),
        ("get of a missing key", async s => $"{await s.GetAsync("b", default)}", "NotFound"),
        ("range", async s => Encoding.ASCII.GetString((await s.GetRangeAsync("a", 1, 5, default)).Span), "onten"),
        ("head", async s => $"{(await s.HeadAsync("a", default))?.Bytes}", "7"),
        ("head of a missing key", async s => $"{await s.HeadAsync("b", default)}", ""),
        ("list", async s => string.Join(' ', await s.ListAsync("", default).Select(o => o.Key).ToListAsync()), "a"),
        ("delete", s => DoneAsync(s.DeleteAsync("b", default).AsTask()), "done"),
    ];

    private readonly Clock _time = new();

    [Fact]
    public Task Every_fault_on_every_operation_is_an_outage() => AssertOutagesAsync(S3Profile.S3, hidesRequestIds: false);

    [Fact]
    public Task Faults_are_outages_on_a_store_without_request_ids() => AssertOutagesAsync(S3Profile.Generic, hidesRequestIds: true);

    [Fact]
    public async Task Bucket_is_created_and_probed_correctly_although_each_step_fails_at_first()
    {
        var options = await bucket.OptionsAsync();
        using var gateway = new FaultyGateway(options.Endpoint!.Port);
        var faults = GatewayFault.All.Where(f => s_isLong || f.Name is "200 empty" or "403 AccessDenied" or "501 page");
        foreach (var (number, fault) in faults.Index())
        {
            var seen = new HashSet<string>();
            gateway.Inject(request => seen.Add(request) ? fault : null);
            var fresh = options with { Endpoint = new Uri(gateway.Address), Bucket = $"fresh-{number}" };
            using var store = await DriveAsync(gateway, S3ObjectStore.OpenAsync(fresh, _time, default).AsTask());

            // The first three races have no winner. Later ones are spared: expiring a stalled racer would expire the others too.
            gateway.Inject(request =>
                (Regex.IsMatch(request, @"/race-\d") ? Regex.IsMatch(request, "^PUT .*race-[0-2] ") : seen.Add(request)) ? fault : null);
            var found = await DriveAsync(gateway, new ConditionalPutProbe(store, new Random(1), _time).RunAsync(default).AsTask());
            Assert.Equal((fault.Name, ConditionalPuts.Honoured, true), (fault.Name, found.ConditionalPuts, found.ReadsAfterWrites));
        }
    }

    [Theory]
    [InlineData("403 AccessDenied", ErrorKind.Invalid)]
    [InlineData("403 page", ErrorKind.Unavailable)]
    [InlineData("404 page", ErrorKind.Unavailable)]
    [InlineData("501 page", ErrorKind.Unavailable)]
    public async Task Lasting_fault_at_startup_is_fatal_only_if_the_store_rejects_the_settings(string name, ErrorKind expected)
    {
        var options = await bucket.OptionsAsync();
        using var gateway = new FaultyGateway(options.Endpoint!.Port);
        using var store = await S3ObjectStore.OpenAsync(options with { Endpoint = new Uri(gateway.Address) }, _time, default);
        gateway.Inject(_ => GatewayFault.All.Single(f => f.Name == name));
        await Expect.KindAsync(expected, () => S3ObjectStore.OpenAsync(store.Options, _time, default).AsTask());
        await Expect.KindAsync(expected, () => new ConditionalPutProbe(store, new Random(1), _time).RunAsync(default).AsTask());
    }

    private async Task AssertOutagesAsync(S3Profile profile, bool hidesRequestIds)
    {
        var options = await bucket.OptionsAsync() with { Profile = profile, Region = "us-east-1", PathStyle = true };
        using var gateway = new FaultyGateway(options.Endpoint!.Port) { HidesRequestIds = hidesRequestIds };
        using var store = await S3ObjectStore.OpenAsync(options with { Endpoint = new Uri(gateway.Address) }, _time, default);
        var faults = GatewayFault.All.Where(f => !hidesRequestIds || (!f.NeedsRequestIds && (s_isLong || f.Drip is null)));
        var wrong = new List<string>();
        foreach (var (name, run, answer) in s_operations)
        {
            foreach (var fault in faults.Append(null))
            {
                var requests = 0;
                gateway.Inject(_ => ++requests == 1 ? fault : null);
                var found = await DriveAsync(gateway, OutcomeAsync(run(store)));

                // A damaged reply may still hold the whole answer, and HttpClient itself repeats a request that got no byte back.
                var isRight = found == answer ? fault is not { Forwards: false } : found == "Unavailable" && fault is not null;
                if (!isRight || (requests != 1 && fault?.Name != "lost reply"))
                {
                    wrong.Add($"{name}, {fault?.Name}: '{found}' after {requests} requests");
                }
            }
        }

        Assert.True(wrong.Count == 0, $"{wrong.Count} wrong outcomes:\n{string.Join('\n', wrong)}");
    }

    /// <summary>Expires deadlines only while the gateway stalls, and requires the client to close that connection.</summary>
    private async Task<T> DriveAsync<T>(FaultyGateway gateway, Task<T> call)
    {
        var waited = Stopwatch.StartNew();
        while (!call.IsCompleted || gateway.IsStalling)
        {
            Assert.True(waited.Elapsed < TimeSpan.FromMinutes(1), "a request outlived its deadline");
            var wasStalling = gateway.IsStalling;
            await (call.IsCompleted ? Task.Delay(1) : Task.WhenAny(call, Task.Delay(5)));
            if (wasStalling && gateway.IsStalling)
            {
                _time.Deadlines.Advance(TimeSpan.FromHours(1));
            }
        }

        return await call;
    }

    private static Task<string> PutAsync(IObjectStore store, string key, PutCondition condition) =>
        DoneAsync(store.PutAsync(key, new("content"u8.ToArray()), condition, default).AsTask());

    private static async Task<string> DoneAsync(Task call)
    {
        await call;
        return "done";
    }

    private static async Task<string> OutcomeAsync(Task<string> call) => await Record.ExceptionAsync(() => call) switch
    {
        null => await call,
        MiniMilvusException { InnerException: IOException } => "disk failure", // A server exits on this.
        MiniMilvusException e => $"{e.Kind}",
        var e => e.GetType().Name,
    };

    /// <summary>Pauses between attempts pass at once. Deadlines expire when the test advances them.</summary>
    private sealed class Clock : TimeProvider
    {
        private static readonly TimeSpan s_pauseMax = TimeSpan.FromSeconds(5);
        private readonly ShortWaits _pauses = new(s_pauseMax);

        public ManualTime Deadlines { get; } = new();

        public override long TimestampFrequency => _pauses.TimestampFrequency;

        public override long GetTimestamp() => _pauses.GetTimestamp();

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            (dueTime <= s_pauseMax ? (TimeProvider)_pauses : Deadlines).CreateTimer(callback, state, dueTime, period);
    }
}
