using System.ComponentModel;
using System.Net;
using System.Net.Sockets;
using MiniMilvus.Course.Hunts;

namespace MiniMilvus.Course.Publishing;

/// <summary><c>book</c> and <c>export</c>.</summary>
internal static class PublishCommands
{
    public static int Book(string[] args, TextWriter output) => Run(async workspace =>
    {
        string[] options = [.. args.Where(argument => argument != "--student")];
        var (folder, port) = options switch
        {
            [] => (null, 0),
            ["--port", var number] => (null, FreePort(Arguments.Number("--port", number, 1, IPEndPoint.MaxPort))),
            ["--output", var path] => (CreateFolder(workspace.Checkout, path), 0),
            _ => throw new UsageException($"book: expected --output DIR, --port N or nothing, found '{string.Join(' ', options)}'"),
        };
        if (OperatingSystem.IsWindows())
        {
            Unlock(AppContext.BaseDirectory);
        }

        output.WriteLine("Building the book. The first build downloads DocFX and the WebAssembly runtime from NuGet.");
        var site = await new Book(workspace, isForStudents: options.Length < args.Length).BuildAsync();
        if (folder is null)
        {
            await ServeAsync(workspace, site, FreePort(port), output);
            return;
        }

        new OutputFolder(folder, ".minimilvus-book").UpdateFrom(site);
        output.WriteLine($"The book is in {folder}. Serve that folder with any web server.");
    });

    public static int Export(Arguments arguments, TextWriter output) => Run(async workspace =>
    {
        var folder = CreateFolder(workspace.Checkout, arguments.Operand);
        new OutputFolder(folder, ".minimilvus-export").UpdateFrom(await new StudentCopy(workspace).BuildAsync());
        output.WriteLine($"The student copy is in {folder}. Its stand-ins are compiled, not secret: see course/instructors.md.");
    });

    /// <summary>
    /// Lets <c>check</c> rebuild this program while it serves the book. Windows cannot overwrite the files of a running program, but it can
    /// rename them, so copies take their place.
    /// </summary>
    internal static void Unlock(string folder)
    {
        foreach (var earlier in Directory.GetFiles(folder, "*.running"))
        {
            try
            {
                File.Delete(earlier);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                // Another book is still running.
            }
        }

        foreach (var file in Directory.GetFiles(folder, "MiniMilvus.Course.*").Where(f => Path.GetExtension(f) is ".exe" or ".dll"))
        {
            var running = $"{file}.{Environment.ProcessId}.running";
            File.Move(file, running);
            File.Copy(running, file);
        }
    }

    private static int Run(Func<Workspace, Task> command)
    {
        try
        {
            using var workspace = new Workspace(new(HuntCommand.FindCheckout()));
            command(workspace).GetAwaiter().GetResult();
            return 0;
        }
        catch (OperationCanceledException)
        {
            return 130; // What a shell reports after Ctrl+C.
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or Win32Exception)
        {
            Console.Error.WriteLine($"course: {e.Message}");
            return 1;
        }
    }

    private static string CreateFolder(Checkout checkout, string path) =>
        path is [] or ['-', ..] ? throw new UsageException($"expected a folder, found '{path}'")
        : checkout.Relative(Path.GetFullPath(path)).Split('/') is ["."] or (["course" or "docs", ..] and not [_, "out", ..])
            ? throw new UsageException($"expected a folder outside the sources, such as out/site, found '{path}'")
            : Directory.CreateDirectory(path).FullName;

    /// <param name="port">0 for any.</param>
    private static int FreePort(int port)
    {
        using var listener = new TcpListener(IPAddress.Loopback, port);
        listener.Start();
        return ((IPEndPoint)listener.LocalEndpoint).Port;
    }

    private static async Task ServeAsync(Workspace workspace, string site, int port, TextWriter output)
    {
        var server = workspace.RunAsync("docfx", "serve", site, "--hostname", "127.0.0.1", "--port", $"{port}");
        while (!server.IsCompleted)
        {
            try
            {
                using var client = new TcpClient();
                await client.ConnectAsync(IPAddress.Loopback, port);
                output.WriteLine($"The book is at http://127.0.0.1:{port}/ (Ctrl+C stops it)");
                break;
            }
            catch (SocketException)
            {
                await Task.Delay(100);
            }
        }

        await server;
    }
}
