using System.Globalization;
using MiniMilvus.Course.Checking;

namespace MiniMilvus.Course.Real;

/// <summary><c>run DIR</c>: the learner's database as a real process, with commands from standard input.</summary>
internal sealed class RunCommand(Server server, RealMachine machine, TextWriter output)
{
    private const string Help = "Commands: insert KEY X Y, delete KEY, search X Y, count, fill N, flush, quit";
    private const int FillMax = 100_000;
    private const int AnswerMsMax = 10_000;

    public static int Run(Arguments arguments, TextReader input, TextWriter output)
    {
        var (folder, name, start) = (arguments.Operand, arguments["--log"], arguments.Start);
        if (name is not (null or "file" or "disk" or "bucket" or "quorum"))
        {
            throw new UsageException($"--log: expected file, disk, bucket or quorum, found '{name}'");
        }

        try
        {
            using var machine = new RealMachine(folder);
            var stored = machine.Values["kind"] ??= name ?? "disk";
            var kind = !Enum.TryParse<LogKind>(stored, ignoreCase: true, out var parsed)
                ? throw new UsageException($"expected a folder of this command, found {folder}, which holds {stored}")
                : stored == (name ?? stored) ? parsed
                : throw new UsageException($"--log: expected {stored}, which {folder} was created with, found {name}");

            // A single file has no fence, so a second process must be kept out.
            using var only = kind == LogKind.File ? File.Open(Path.Combine(folder, "owner"), FileMode.Create, FileAccess.Write) : null;
            return machine.Run(async () =>
            {
                var server = new Server(machine, new Parts(Parts.Starter, n => n >= start), kind, machine.Epoch, new Reporter(output));
                await server.OpenAsync();
                output.WriteLine($"Process {Environment.ProcessId} is ready, with epoch {machine.Epoch}. {Help}");
                return await new RunCommand(server, machine, output).ServeAsync(input, kind);
            });
        }
        catch (Exception e) when (e is not UsageException)
        {
            output.WriteLine($"Stopped. {Errors.Describe(e)}");
            return 1;
        }
    }

    private async Task<int> ServeAsync(TextReader input, LogKind kind)
    {
        while (await Task.Run(input.ReadLine) is { } line && line.Trim() != "quit")
        {
            var words = line.Split(' ', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
            await (words switch
            {
                [] => Task.CompletedTask,
                ["insert", var key, var x, var y] when IsKey(key) && Parse(x, y) is { } vector => WriteAsync(Operation.Insert, key, vector),
                ["delete", var key] when IsKey(key) => WriteAsync(Operation.Delete, key, default),
                ["search", var x, var y] when Parse(x, y) is { } query => AnswerAsync(server.SearchAsync(query, 5), hits =>
                    hits.Count == 0 ? "no rows" : string.Join(", ", hits.Select(hit => $"{hit.Key} ({hit.Distance:F2})"))),
                ["count"] => AnswerAsync(server.SearchAsync(default, int.MaxValue), hits => $"{hits.Count} rows"),
                ["fill", var text] when int.TryParse(text, out var rows) && rows is > 0 and <= FillMax => FillAsync(rows),
                ["flush"] when kind == LogKind.File => output.WriteLineAsync("A single file cannot be truncated. Use --log disk to flush."),
                ["flush"] => AnswerAsync(FlushAsync(), text => text),
                _ => output.WriteLineAsync($"{Help}. A key has only letters and digits, and N is at most {FillMax}."),
            });
        }

        return 0;
    }

    private Task WriteAsync(Operation operation, string key, Vector2 vector) =>
        AnswerAsync(server.WriteAsync(new(operation, key, vector)), timestamp => $"acknowledged at t{timestamp}");

    /// <summary>Sends ten inserts at a time and reports each batch, so that a kill can be compared with the last report.</summary>
    private async Task FillAsync(int rows)
    {
        foreach (var batch in Enumerable.Range(1, rows).Chunk(10))
        {
            var writes = batch.Select(i => server.WriteAsync(new(Operation.Insert, $"row{i}", new(i % 100, i / 100))));
            await AnswerAsync(Task.WhenAll(writes), _ => $"{batch[^1]} acknowledged");
        }
    }

    private async Task<string> FlushAsync()
    {
        await server.FlushAsync();
        return "flushed";
    }

    private async Task AnswerAsync<T>(Task<T> request, Func<T, string> answer) =>
        output.WriteLine(await Task.WhenAny(request, machine.DelayAsync(AnswerMsMax)) == request
            ? answer(await request)
            : throw new TimeoutException($"no answer within {AnswerMsMax / 1000} s"));

    private static bool IsKey(string key) => key.All(char.IsAsciiLetterOrDigit);

    private static Vector2? Parse(string x, string y) =>
        float.TryParse(x, CultureInfo.InvariantCulture, out var a) && float.TryParse(y, CultureInfo.InvariantCulture, out var b)
        && float.IsFinite(a) && float.IsFinite(b) ? new(a, b) : null;

    private sealed class Reporter(TextWriter output) : Observer
    {
        public override void Failed(Exception error) => output.WriteLine($"A background task failed. {Errors.Describe(error)}");

        public override void Opened(IReadOnlyList<Message> recovered) => output.WriteLine($"Recovered {recovered.Count} log messages.");
    }
}
