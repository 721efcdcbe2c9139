using System.Diagnostics;
using System.Globalization;

namespace MiniMilvus.EndToEnd;

/// <summary>An entry of a log: which writer's, its how manyth, where.</summary>
internal readonly record struct ProcessEntry(long Term, long Number, (long Segment, long Entry) Place);

/// <summary>A real process that writes a log or reads it (tests/LogProcess), and what it has said.</summary>
internal sealed class LogProcess : IAsyncDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);
    private readonly Process _process;
    private readonly Lock _lock = new();
    private readonly List<string> _lines = [];
    private readonly List<ProcessEntry> _acked = [];
    private readonly List<ProcessEntry> _read = [];
    private TaskCompletionSource _said = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _streamsLeft = 2;

    private LogProcess(Process process) => _process = process;

    public IReadOnlyList<ProcessEntry> Acked => Copy(_acked);

    public IReadOnlyList<ProcessEntry> Read => Copy(_read);

    public (long Segment, long Entry) Opened => Place(Lines().Single(l => l.StartsWith("opened ", StringComparison.Ordinal)).Split(' ')[1]);

    /// <summary>The kind of the error that ended it; null while it goes on.</summary>
    public string? Ended => Lines().FirstOrDefault(l => l.StartsWith("ended ", StringComparison.Ordinal))?.Split(' ')[1];

    private bool HasSaidAll => _streamsLeft == 0;

    public static LogProcess Start(string verb, long term, IEnumerable<string> place)
    {
        var configuration = AppContext.BaseDirectory.Contains("/Release/", StringComparison.Ordinal) ? "Release" : "Debug";
        var program = Path.Combine(Tools.Root, "tests/LogProcess/bin", configuration, "net11.0/MiniMilvus.LogProcess.dll");
        var started = new LogProcess(Process.Start(Tools.StartInfo("dotnet", [program, verb, $"{term}", .. place]))!);
        started._process.OutputDataReceived += (_, e) => started.Take(e.Data);
        started._process.ErrorDataReceived += (_, e) => started.Take(e.Data);
        started._process.BeginOutputReadLine();
        started._process.BeginErrorReadLine();
        return started;
    }

    public async Task UntilAckedAsync(int count)
    {
        await UntilAsync($"{count} acks", () => _acked.Count >= count || HasSaidAll);
        Assert.True(Acked.Count >= count, $"{Acked.Count} acks, expected {count}:\n{Text()}");
    }

    public Task UntilEndedAsync() => UntilAsync("the end", () => HasSaidAll);

    public Task StopAsync() => SignalAsync("-STOP");

    public Task GoOnAsync() => SignalAsync("-CONT");

    /// <summary>SIGKILL; what it had said until then is heard.</summary>
    public async Task KillAsync()
    {
        _process.Kill();
        await UntilEndedAsync();
    }

    /// <summary>
    /// Every acked entry is there once, in its place; of each writer a run from its first entry on; no older writer's behind a newer one's.
    /// </summary>
    public static async Task RequireAllAsync(string[] place, long term, List<ProcessEntry> acked)
    {
        await using var reader = Start("read", term, place);
        await reader.UntilEndedAsync();
        var read = reader.Read;
        Assert.True(reader.Ended is null && read.Count >= acked.Count, $"{read.Count} entries, {acked.Count} acked:\n{reader.Text()}");
        Assert.Empty(acked.Except(read).Take(5));
        Assert.Equal(read.OrderBy(r => r.Place), read);
        Assert.Equal(read.OrderBy(r => r.Term).ThenBy(r => r.Number), read);
        foreach (var writer in read.GroupBy(r => r.Term))
        {
            Assert.Equal(Enumerable.Range(1, writer.Count()).Select(n => (long)n), writer.Select(w => w.Number));
        }
    }

    public string Text() => string.Join('\n', Lines().TakeLast(20));

    public async ValueTask DisposeAsync()
    {
        if (!_process.HasExited)
        {
            _process.Kill();
            await _process.WaitForExitAsync();
        }

        _process.Dispose();
    }

    private async Task SignalAsync(string signal)
    {
        var (code, output) = await Tools.RunAsync(TimeSpan.FromSeconds(5), "kill", [signal, $"{_process.Id}"]);
        Assert.True(code == 0, output);
    }

    private async Task UntilAsync(string what, Func<bool> holds)
    {
        using var limit = new CancellationTokenSource(Patience);
        while (true)
        {
            Task said;
            lock (_lock)
            {
                said = _said.Task;
                if (holds())
                {
                    return;
                }
            }

            try
            {
                await said.WaitAsync(limit.Token);
            }
            catch (OperationCanceledException)
            {
                throw new TimeoutException($"no {what} within {Patience}:\n{Text()}");
            }
        }
    }

    private void Take(string? line)
    {
        TaskCompletionSource said;
        lock (_lock)
        {
            if (line is null)
            {
                _streamsLeft--;
            }
            else
            {
                _lines.Add(line);
                if (line.Split(' ') is [("acked" or "read") and var verb, var writer, var number, var place])
                {
                    (verb == "acked" ? _acked : _read).Add(new ProcessEntry(Number(writer), Number(number), Place(place)));
                }
            }

            (said, _said) = (_said, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        }

        said.SetResult();
    }

    private List<string> Lines()
    {
        lock (_lock)
        {
            return [.. _lines];
        }
    }

    private List<ProcessEntry> Copy(List<ProcessEntry> entries)
    {
        lock (_lock)
        {
            return [.. entries];
        }
    }

    private static (long Segment, long Entry) Place(string text) => (Number(text.Split('/')[0]), Number(text.Split('/')[1]));

    private static long Number(string text) => long.Parse(text, CultureInfo.InvariantCulture);
}
