using System.Diagnostics;
using System.Runtime.InteropServices;

namespace MiniMilvus.Course.Publishing;

/// <summary>A temporary folder and the tools that work in it. Neither outlives the command, even if it is interrupted.</summary>
internal sealed class Workspace : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("minimilvus-course-");
    private readonly CancellationTokenSource _interrupted = new();
    private readonly PosixSignalRegistration[] _signals;

    public Workspace(Checkout checkout)
    {
        Checkout = checkout;
        _signals = Array.ConvertAll([PosixSignal.SIGINT, PosixSignal.SIGTERM], signal => PosixSignalRegistration.Create(signal, context =>
        {
            context.Cancel = true;
            _interrupted.Cancel();
        }));
    }

    public Checkout Checkout { get; }

    public string Full(string path) => Path.Combine(_folder.FullName, path);

    public void Write(string path, string text) => File.WriteAllText(Prepare(path), text);

    public void Copy(string fromCheckout, string path) => File.Copy(Checkout.Full(fromCheckout), Prepare(path));

    /// <summary>Runs <c>dotnet</c> in the checkout. Its output is shown only if it fails.</summary>
    public async Task RunAsync(params string[] arguments)
    {
        var dotnet = Environment.GetEnvironmentVariable("DOTNET_HOST_PATH") ?? "dotnet";
        using var process = Process.Start(new ProcessStartInfo(dotnet, arguments)
        {
            WorkingDirectory = Checkout.Root,
            RedirectStandardOutput = true,
            // A build node that stays alive would keep the output pipe open. Profiling only slows down these short runs.
            Environment = { ["MSBUILDDISABLENODEREUSE"] = "1", ["DOTNET_TieredPGO"] = "0" },
        })!;
        await using var stop = _interrupted.Token.Register(() => process.Kill(entireProcessTree: true));
        var printed = await process.StandardOutput.ReadToEndAsync();
        await process.WaitForExitAsync();
        _interrupted.Token.ThrowIfCancellationRequested();
        if (process.ExitCode != 0)
        {
            throw new IOException($"dotnet {string.Join(' ', arguments)} failed:\n{printed}");
        }
    }

    public void Dispose()
    {
        Array.ForEach(_signals, signal => signal.Dispose());
        _interrupted.Dispose();
        _folder.Delete(recursive: true);
    }

    private string Prepare(string path)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(Full(path))!);
        return Full(path);
    }
}
