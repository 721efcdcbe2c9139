using System.Collections.Concurrent;
using System.Net;
using System.Text;
using Google.Protobuf;
using MiniMilvus.Launcher;

namespace MiniMilvus.EndToEnd;

/// <summary>
/// What a user would send traces and metrics to: takes OTLP over HTTP on loopback and keeps the names of the spans of one trace.
/// </summary>
internal sealed class TraceCollector : IAsyncDisposable
{
    /// <summary>Stands among the names once metrics have come.</summary>
    public const string Metrics = "/v1/metrics";

    private const int NameField = 5;
    private readonly byte[] _traceIdField;
    private readonly HttpListener _listener = new();
    private readonly ConcurrentDictionary<string, int> _names = new();
    private readonly ConcurrentQueue<byte[]> _heard = new();
    private readonly Task _serving;
    private TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public TraceCollector(string traceId)
    {
        _traceIdField = [0x0A, 0x10, .. Convert.FromHexString(traceId)];
        Address = $"http://127.0.0.1:{ReservedPorts.Take()}";
        _listener.Prefixes.Add($"{Address}/");
        _listener.Start();
        _serving = ServeAsync();
    }

    public string Address { get; }

    public IEnumerable<string> Names => _names.Keys;

    /// <summary>Whether a text stood anywhere in what was sent.</summary>
    public bool HasHeard(string text) => _heard.Any(body => body.AsSpan().IndexOf(Encoding.UTF8.GetBytes(text)) >= 0);

    public async Task WaitForAsync(IReadOnlyCollection<string> names, TimeSpan patience)
    {
        using var late = new CancellationTokenSource(patience);
        while (true)
        {
            var changed = Volatile.Read(ref _changed).Task;
            var missing = names.Except(Names).ToList();
            if (missing.Count == 0)
            {
                return;
            }

            try
            {
                await changed.WaitAsync(late.Token);
            }
            catch (OperationCanceledException)
            {
                throw new TimeoutException($"expected spans {string.Join(", ", missing)}; found {string.Join(", ", Names)}");
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        _listener.Close();
        await _serving;
    }

    private async Task ServeAsync()
    {
        while (true)
        {
            HttpListenerContext call;
            try
            {
                call = await _listener.GetContextAsync();
            }
            catch (Exception e) when (e is HttpListenerException or ObjectDisposedException)
            {
                return; // closed
            }

            _heard.Enqueue(Encoding.UTF8.GetBytes($"{call.Request.Headers}"));
            using var body = new MemoryStream();
            try
            {
                await call.Request.InputStream.CopyToAsync(body);
                call.Response.Close();
            }
            catch (Exception e) when (e is HttpListenerException or IOException or ObjectDisposedException)
            {
                continue; // Servers export until they are killed at the end of a test. Spans that are missed fail it by themselves.
            }

            _heard.Enqueue(body.ToArray());
            foreach (var name in call.Request.RawUrl == Metrics ? [Metrics] : NamesIn(body.ToArray()))
            {
                _names[name] = 1;
            }

            Interlocked.Exchange(ref _changed, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)).SetResult();
        }
    }

    /// <summary>A span begins with its trace's id; its name is field 5.</summary>
    private IEnumerable<string> NamesIn(byte[] export)
    {
        for (var at = export.AsSpan().IndexOf(_traceIdField); at >= 0;)
        {
            var span = new CodedInputStream(export, at, export.Length - at);
            while (span.ReadTag() is var tag && WireFormat.GetTagFieldNumber(tag) != NameField)
            {
                span.SkipLastField();
            }

            yield return span.ReadString();
            var next = export.AsSpan(at + 1).IndexOf(_traceIdField);
            at = next < 0 ? -1 : at + 1 + next;
        }
    }
}
