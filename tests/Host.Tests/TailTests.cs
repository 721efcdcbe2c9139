using System.Diagnostics;
using System.Globalization;
using System.IO.Pipelines;
using System.Text.Json;
using Grpc.Core.Interceptors;
using MiniMilvus.Contracts.Subscriptions;
using MiniMilvus.Core.Errors;
using MiniMilvus.Maintenance.Commands;

namespace MiniMilvus.Host.Tests;

/// <summary><c>minimilvus tail</c> against a server in this process.</summary>
public sealed class TailTests(RestServer server) : IClassFixture<RestServer>, IDisposable
{
    private readonly CancellationTokenSource _deadline = new(TimeSpan.FromMinutes(3));

    public void Dispose() => _deadline.Dispose();

    [Fact]
    public async Task Tail_resumes_after_a_lost_connection_and_ends_when_the_collection_is_dropped()
    {
        await CreateAsync("resumed");
        var (pipe, time) = (new Pipe(), new ManualTime());
        using var connection = new BreakableStreams();
        using var errors = new StringWriter();
        using var lines = new StreamReader(pipe.Reader.AsStream());
        var tail = new TailVerb(server.Invoker.Intercept(connection), "test", pipe.Writer.AsStream(), errors, time)
            .RunAsync(new SubscribeRequest { CollectionName = "resumed" }, _deadline.Token);
        Assert.Contains("\"op\":\"watermark\"", await lines.ReadLineAsync(_deadline.Token), StringComparison.Ordinal);
        await InsertAsync("resumed", 1);
        Assert.Equal("insert 1", await NextChangeAsync(lines));

        connection.Break();
        await InsertAsync("resumed", 2);
        await await Task.WhenAny(tail, time.DueWithinAsync(TimeSpan.FromSeconds(1)));
        time.Advance(TimeSpan.FromSeconds(1));

        Assert.Equal("insert 2", await NextChangeAsync(lines));
        await server.GetAsync("collections/drop", """{"collectionName": "resumed"}""");
        Assert.Equal("drop", await NextChangeAsync(lines));
        await tail;
        Assert.False(_deadline.IsCancellationRequested);
        Assert.StartsWith("minimilvus: reconnecting to test: ", errors.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Unknown_collection_is_an_error()
    {
        var tail = new TailVerb(server.Invoker, "test", Stream.Null, TextWriter.Null, TimeProvider.System);
        var error = await Assert.ThrowsAsync<MiniMilvusException>(
            () => tail.RunAsync(new SubscribeRequest { CollectionName = "unknown" }, _deadline.Token));
        Assert.Equal(ErrorKind.Invalid, error.Kind);
        Assert.Contains("unknown", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Process_exits_silently_with_code_0_when_its_pipe_is_closed_or_it_is_terminated()
    {
        Tools.RequireLinux();
        await CreateAsync("piped");
        await InsertAsync("piped", 7);
        await RunAsync(tail => tail.StandardOutput.Close());
        // SIGTERM is handled like SIGINT, which a background job inherits as ignored.
        await RunAsync(tail => Process.Start("sh", ["-c", $"kill {tail.Id.ToString(CultureInfo.InvariantCulture)}"]).Dispose());

        async Task RunAsync(Action<Process> stop)
        {
            var program = Path.Combine(AppContext.BaseDirectory, "minimilvus.dll");
            string[] arguments = [program, "tail", "piped", "--address", server.Server.GrpcAddress, "--from", "snapshot"];
            using var tail = Process.Start(
                new ProcessStartInfo("dotnet", arguments) { RedirectStandardOutput = true, RedirectStandardError = true })!;
            try
            {
                Assert.Equal("schema", await NextChangeAsync(tail.StandardOutput));
                Assert.Equal("insert 7", await NextChangeAsync(tail.StandardOutput));
                stop(tail);
                await tail.WaitForExitAsync(_deadline.Token);
                Assert.Equal((0, ""), (tail.ExitCode, await tail.StandardError.ReadToEndAsync()));
            }
            finally
            {
                tail.Kill();
            }
        }
    }

    private Task CreateAsync(string name) => server.GetAsync("collections/create", $$"""{"collectionName": "{{name}}", "dimension": 2}""");

    private Task InsertAsync(string name, int id) =>
        server.GetAsync("entities/insert", $$"""{"collectionName": "{{name}}", "data": [{"id": {{id}}, "vector": [1, 0]}]}""");

    private async Task<string> NextChangeAsync(StreamReader lines)
    {
        while (true)
        {
            var line = JsonElement.Parse(await lines.ReadLineAsync(_deadline.Token) ?? throw new EndOfStreamException());
            if (line.GetProperty("op").GetString() is { } op and not "watermark")
            {
                return op == "insert" ? $"insert {line.GetProperty("rows")[0].GetProperty("id")}" : op;
            }
        }
    }
}
