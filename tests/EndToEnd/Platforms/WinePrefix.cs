namespace MiniMilvus.EndToEnd;

/// <summary>A private Wine installation, and the win-x64 build of tests/Wine. Both are created on first use.</summary>
public sealed class WinePrefix : IAsyncDisposable
{
    private static readonly string s_launcher = Path.Combine(Tools.Root, "tests/Wine/bin/Release/win-x64/MiniMilvus.Wine.exe");
    private readonly DataFolder _folder = new(isUnderTest: false);
    private Task? _created;

    /// <summary>The path under which a Windows program sees a Linux path.</summary>
    public static string PathOf(string path) => "Z:" + path.Replace('/', '\\');

    public async Task<string[]> CommandAsync(params string[] arguments)
    {
        Tools.Require("wine");
        await (_created ??= CreateAsync());
        return InPrefix(["wine", s_launcher, .. arguments]);
    }

    /// <summary>Requires the command to succeed, and returns its output.</summary>
    public static async Task<string> RunAsync(params string[] command)
    {
        var (code, output) = await Tools.RunAsync(TimeSpan.FromMinutes(20), command[0], command[1..]);
        Assert.True(code == 0, output);
        return output;
    }

    public async ValueTask DisposeAsync()
    {
        if (_created is not null)
        {
            await RunAsync(InPrefix("wineserver", "--wait"));
        }

        _folder.Dispose();
    }

    private string[] InPrefix(params string[] command) =>
        ["env", $"WINEPREFIX={_folder.Path}", "WINEDEBUG=-all", "DOTNET_EnableWriteXorExecute=0", .. command];

    private async Task CreateAsync()
    {
        // Other tests are using the referenced projects' output, so it must not be rebuilt.
        await RunAsync("dotnet", "build", "tests/Wine", "-c", "Release", "-p:Wine=true", "--no-dependencies", "--disable-build-servers");

        // The overrides keep Wine from downloading Mono and Gecko, and from adding desktop menu entries.
        await RunAsync(InPrefix("WINEDLLOVERRIDES=mscoree,mshtml,winemenubuilder.exe=", "wine", "winecfg", "-v", "win10"));
    }
}
