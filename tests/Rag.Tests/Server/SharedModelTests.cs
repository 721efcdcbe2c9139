using System.Diagnostics;
using MiniMilvus.Launcher;

namespace MiniMilvus.Rag.Tests.Server;

/// <summary>Several real processes on one store, of which the owner has a language model.</summary>
public sealed class SharedModelTests : IAsyncLifetime
{
    private const string Secret = "481516";
    private static readonly TimeSpan s_limit = TimeSpan.FromMinutes(4);

    private readonly TemporaryFolder _folder = new();
    private readonly MockEndpoint _model = new();

    public async ValueTask InitializeAsync() => await _model.StartAsync();

    public async ValueTask DisposeAsync()
    {
        await _model.DisposeAsync();
        _folder.Delete();
    }

    [Fact]
    public async Task Owners_model_gets_the_documents_only_of_a_run_that_names_it()
    {
        await File.WriteAllTextAsync(Path.Combine(_folder.Path, "work.txt"), "The office opens at nine.");
        await File.WriteAllTextAsync(Path.Combine(_folder.Path, "private.txt"), $"The code of the safe is {Secret}.");
        string[] chat = ["--chat-url", $"{_model.Address}", "--chat-model", "tiny"];
        string[] ask = ["--documents", "private.txt", "--ask", "What is the code of the safe?"];
        await using var owner = Start(["--documents", "work.txt", .. chat]);
        await owner.WaitUntilReadyAsync(line => line.Contains("Ask a question", StringComparison.Ordinal), s_limit);

        foreach (var otherModel in new string[][] { [], [.. chat[..^1], "another"] })
        {
            await using var rejected = Start([.. ask, .. otherModel]);
            Assert.Equal(1, await rejected.WaitForExitAsync(s_limit));
            Assert.Contains("Pass the same --chat-url", rejected.Log, StringComparison.Ordinal);
        }
        Assert.Empty(_model.Requests);

        await using var admitted = Start([.. ask, .. chat]);
        Assert.Equal(0, await admitted.WaitForExitAsync(s_limit));
        Assert.Contains(Secret, _model.Requests.Single().Body.GetRawText(), StringComparison.Ordinal);

        owner.Process.StandardInput.Close();
        Assert.Equal(0, await owner.WaitForExitAsync(s_limit));
    }

    private BackgroundProcess Start(string[] options)
    {
        var sample = Path.Combine(AppContext.BaseDirectory, "MiniMilvus.Rag.dll");
        var start = new ProcessStartInfo("dotnet", [sample, "--no-page", "--data", "store", "--server-port", "0", .. options])
        {
            WorkingDirectory = _folder.Path,
            RedirectStandardInput = true,
            Environment = { ["RAG_API_KEY"] = "" },
        };
        return new BackgroundProcess("the sample", start);
    }
}
