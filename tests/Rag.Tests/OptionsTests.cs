namespace MiniMilvus.Rag.Tests;

public sealed class OptionsTests
{
    [Fact]
    public async Task Every_option_reaches_the_program()
    {
        var options = await ParseAsync(
            "--ask", "Why?", "--documents", "a", "--documents", "b", "--remove", "c", "--address", "localhost:1", "--refit",
            "--passages", "20", "--threshold", "0.4",
            "--embeddings-url", "http://127.0.0.1:1/v1", "--embeddings-model", "e",
            "--chat-url", "http://127.0.0.1:2/v1", "--chat-model", "c", "--chat-temperature", "1.5",
            "--collection", "k", "--no-page");
        Assert.NotNull(options);
        Assert.Equal(("Why?", "localhost:1", true, 20, 0.4, "e", "c", "k"), (
            options.Ask, options.Address, options.Refit, options.Passages, options.Threshold,
            options.EmbeddingsModel, options.ChatModel, options.Collection));
        Assert.Equal(["a", "b", "c"], options.Documents.Concat(options.Remove));
        Assert.Equal("http://127.0.0.1:1/v1", options.EmbeddingsUrl?.ToString());
        Assert.Equal("http://127.0.0.1:2/v1", options.ChatUrl?.ToString());
        Assert.Null(options.PagePort);
        Assert.Equal(1.5, options.ChatLimits.Temperature);
    }

    [Theory]
    [InlineData("--threshold", "1.5")]
    [InlineData("--threshold", "0,4")]
    [InlineData("--chat-temperature", "2.5")]
    [InlineData("--chat-temperature", "0,2")]
    [InlineData("--chat-url", "localhost")]
    [InlineData("--embeddings-url", "ftp://127.0.0.1/")]
    [InlineData("--no-such-option", "1")]
    public async Task A_value_that_makes_no_sense_is_refused_before_anything_starts(string option, string value) =>
        Assert.Null(await ParseAsync(option, value));

    [Fact]
    public async Task Leading_tilde_is_the_home_folder_in_every_path()
    {
        var home = Environment.GetFolderPath(Environment.SpecialFolder.UserProfile, Environment.SpecialFolderOption.DoNotVerify);
        var options = await ParseAsync("--documents", "~/a/", "--documents", "~", "--documents", "~a", "--data=~/d", "--eval-folder=~/e");
        Assert.Equal([Path.Join(home, "a"), home, Path.GetFullPath("~a")], options!.Folders);
        Assert.Equal((Path.Join(home, "/d"), Path.Join(home, "/e")), (options.DataFolder, options.EvaluationFolder));
    }

    private static async Task<RagOptions?> ParseAsync(params string[] arguments)
    {
        RagOptions? parsed = null;
        var command = RagOptions.Command("data", (options, _) =>
        {
            parsed = options;
            return Task.FromResult(0);
        });
        using var output = new StringWriter();
        await command.Parse(arguments).InvokeAsync(new System.CommandLine.InvocationConfiguration { Output = output, Error = output });
        return parsed;
    }
}
