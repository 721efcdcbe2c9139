using System.Diagnostics;

namespace MiniMilvus.Host.Tests.Transfers;

/// <summary>Runs the commands as processes, for their signals and their standard error.</summary>
[Trait("Speed", "Slow")]
public sealed class CommandProcessTests(RestServer server) : IClassFixture<RestServer>, IDisposable
{
    private readonly RowCommands _commands = new(server);

    /// <summary>Bounds a test whose command never stops.</summary>
    private readonly CancellationTokenSource _deadline = new(TimeSpan.FromSeconds(50), TimeProvider.System);

    public void Dispose()
    {
        _deadline.Dispose();
        _commands.Dispose();
    }

    [Theory]
    [InlineData("export")]
    [InlineData("tail", "--from", "snapshot")]
    public async Task Signal_stops_a_command_whose_pipe_is_full(string verb, params string[] options)
    {
        Tools.RequireLinux();
        var text = new string('x', 60_000);
        var rows = Enumerable.Range(0, 20).Select(id => $$"""{"id": {{id}}, "vector": [1, 1], "text": "{{text}}"}""");
        await _commands.PostAsync("collections/create", verb, """ "dimension": 2 """);
        await _commands.PostAsync("entities/insert", verb, $""" "data": [{string.Join(',', rows)}] """);
        using var command = Start([verb, verb, .. options]);
        try
        {
            // The command is now within a write that the pipe cannot hold.
            await command.StandardOutput.BaseStream.ReadExactlyAsync(new byte[text.Length / 2], _deadline.Token);

            await Tools.RunAsync(TimeSpan.FromSeconds(30), "sh", ["-c", $"kill {command.Id}"]);

            await command.WaitForExitAsync(_deadline.Token);
            Assert.Equal(128 + 15, command.ExitCode);
        }
        finally
        {
            command.Kill();
        }
    }

    [Fact]
    public async Task Control_characters_from_a_file_are_printed_as_escapes()
    {
        await _commands.PostAsync("collections/create", "keys", """ "dimension": 2, "idType": "VarChar", "params": {"max_length": 99} """);
        const string Key = @"\u001b[2J\u202e\u000aimported 2 rows";
        const string Row = $$"""{"id": "{{Key}}", "vector": [1, 1]}""";
        using var command = Start("import", "keys", _commands.Save("rows.jsonl", Row, Row));

        var errors = await command.StandardError.ReadToEndAsync(_deadline.Token);

        Assert.Contains(Key, errors, StringComparison.Ordinal);
    }

    private Process Start(params string[] arguments)
    {
        var program = Path.Combine(AppContext.BaseDirectory, "minimilvus.dll");
        var start = new ProcessStartInfo("dotnet", [program, .. arguments, "--address", server.Server.GrpcAddress])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        return Process.Start(start)!;
    }
}
