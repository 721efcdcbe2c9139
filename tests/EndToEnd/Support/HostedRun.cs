using System.Text;
using MiniMilvus.Host.Cli;

namespace MiniMilvus.EndToEnd;

/// <summary>Runs a command line of <c>minimilvus</c> in the test process, which has already loaded and compiled the code.</summary>
internal sealed class HostedRun
{
    private static readonly AsyncLocal<StringBuilder?> s_output = new();
    private readonly StringBuilder _output = new();
    private readonly CancellationTokenSource _stop = new();

    static HostedRun()
    {
        Console.SetOut(new CallerWriter(Console.Out));
        Console.SetError(new CallerWriter(Console.Error));
    }

    public HostedRun(string[] arguments) => Exited = Task.Run(() =>
    {
        s_output.Value = _output;
        return CommandLine.RunAsync(arguments, _stop.Token);
    });

    /// <summary>Long runs always start the executable. So do runs against the native server, where trimming can break anything.</summary>
    public static bool IsEnabled => !Tools.IsLong && File.Exists(Path.ChangeExtension(ServerProcess.Executable, "dll"));

    /// <summary>Completes with the exit code.</summary>
    public Task<int> Exited { get; }

    /// <summary>Standard output and standard error so far.</summary>
    public string Output
    {
        get
        {
            lock (_output)
            {
                return _output.ToString();
            }
        }
    }

    /// <summary>Has the effect of SIGTERM.</summary>
    public async Task<int> StopAsync()
    {
        await _stop.CancelAsync();
        return await Exited;
    }

    /// <summary>Separates the output of concurrent runs.</summary>
    private sealed class CallerWriter(TextWriter console) : TextWriter
    {
        public override Encoding Encoding => console.Encoding;

        public override void Write(char value) => Write(value.ToString());

        public override void WriteLine(string? value) => Write(value + NewLine);

        public override void Write(string? value)
        {
            if (s_output.Value is not { } output)
            {
                console.Write(value);
                return;
            }

            lock (output)
            {
                output.Append(value);
            }
        }
    }
}
