using System.Text.Json;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Host.Security;

namespace MiniMilvus.Host.Tests;

/// <summary>Which password opens a server, how a lost one is replaced, and what a failed login leaves behind.</summary>
[CollectionDefinition(nameof(RootPasswordTests), DisableParallelization = true)] // Meters are global to the process.
[Collection(nameof(RootPasswordTests))]
[Trait("Speed", "Slow")]
public sealed class RootPasswordTests : IAsyncDisposable
{
    private const string Configured = "the configured one", Chosen = "the chosen one";
    private readonly TemporaryFolder _folder = new();
    private RestServer? _server;

    private string Data => Path.Combine(_folder.Path, "data");

    public async ValueTask DisposeAsync()
    {
        await (_server?.DisposeAsync() ?? ValueTask.CompletedTask);
        _folder.Delete();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Server_with_a_login_does_not_start_until_root_has_a_password(bool hasStoredTheDefault)
    {
        if (hasStoredTheDefault)
        {
            await StartAsync(new());
            await PostAsync("", "roles/create", new { roleName = "reader" });
        }

        var error = await Assert.ThrowsAsync<MiniMilvusException>(() => StartAsync(new() { AuthorizationEnabled = true }));
        Assert.Contains("MINIMILVUS__Common__Security__DefaultRootPassword", error.Message);

        await StartAsync(new() { AuthorizationEnabled = true, DefaultRootPassword = "Milvus" });
        Assert.Equal(["Milvus"], await OpeningAsync("root", "Milvus", ""));

        await Assert.ThrowsAsync<MiniMilvusException>(() => StartAsync(new() { AuthorizationEnabled = true }));
        await StartAsync(new() { AuthorizationEnabled = false });
        await PostAsync("", "users/update_password", new { userName = "root", password = "Milvus", newPassword = Chosen });
        await StartAsync(new() { AuthorizationEnabled = true });
        Assert.Equal([Chosen], await OpeningAsync("root", Chosen));
    }

    [Fact]
    public async Task Configured_password_replaces_a_stored_default_but_not_a_chosen_one()
    {
        await StartAsync(new());
        await PostAsync("", "roles/create", new { roleName = "reader" }); // Stores the default.

        await StartAsync(new() { AuthorizationEnabled = true, DefaultRootPassword = Configured });
        Assert.Equal([Configured], await OpeningAsync("root", "Milvus", Configured));
        var back = await AskAsync($"root:{Configured}", "users/update_password", new { userName = "root", newPassword = "Milvus" });
        Assert.Contains("public default", back.GetProperty("message").GetString());
        await PostAsync($"root:{Configured}", "roles/create", new { roleName = "writer" });

        await StartAsync(new() { AuthorizationEnabled = true }); // The replacement has been stored.
        await PostAsync($"root:{Configured}", "users/update_password", new { userName = "root", newPassword = Chosen });

        await StartAsync(new() { AuthorizationEnabled = true, DefaultRootPassword = Configured });
        Assert.Equal([Chosen], await OpeningAsync("root", Configured, Chosen));
    }

    [Theory]
    [InlineData(Configured)]
    [InlineData("")]
    public async Task Restored_default_does_not_open_a_server(string configured)
    {
        await StartAsync(new());
        await PostAsync("", "users/update_password", new { userName = "root", newPassword = Chosen });
        await StartAsync(new() { AuthorizationEnabled = true, DefaultRootPassword = configured });
        var restore = new Contracts.Wire.Milvus.RestoreRBACMetaRequest
        {
            Base = new() { Properties = { [Contracts.Mapping.AccessMapping.WholeKey] = "true" } },
            RBACMeta = new() { Users = { new Contracts.Wire.Milvus.UserInfo { User = "root", Password = Hash("Milvus") } } },
        };

        Assert.Equal(0, (await _server!.Grpc.RestoreRBACAsync(restore, [new("authorization", $"Bearer root:{Chosen}")])).Code);

        Assert.Equal(configured.Length > 0 ? [configured] : [], await OpeningAsync("root", "Milvus", configured));

        static string Hash(string password) => Proxy.Access.PasswordHash.Of(password);
    }

    [Fact]
    public async Task Only_root_and_the_operator_reset_a_password_without_the_old_one()
    {
        var (secured, root) = (new SecurityOptions { AuthorizationEnabled = true, DefaultRootPassword = Configured }, $"root:{Configured}");
        await StartAsync(secured);
        await PostAsync(root, "users/create", new { userName = "anna", password = "forgotten" });
        await PostAsync(root, "users/grant_role", new { userName = "anna", roleName = AccessRecord.AdminRole });

        await PostAsync(root, "users/update_password", new { userName = "anna", newPassword = Chosen });

        Assert.Equal([Chosen], await OpeningAsync("anna", "forgotten", Chosen)); // Listing users needs her role.
        var takeover = await AskAsync($"anna:{Chosen}", "users/update_password", new { userName = "root", newPassword = Chosen });
        Assert.Contains("old password not correct", takeover.GetProperty("message").GetString());

        await StartAsync(secured with { AuthorizationEnabled = false });
        await PostAsync("", "users/update_password", new { userName = "root", newPassword = Chosen });
        await StartAsync(secured);
        Assert.Equal([Chosen], await OpeningAsync("root", Chosen));
    }

    [Fact]
    public async Task Descriptions_and_granted_names_are_limited_and_failures_are_counted()
    {
        await StartAsync(SecuredServer.Login);
        await PostAsync(SecuredServer.Root, "users/create", new { userName = "guest", password = Chosen });
        await PostAsync($"guest:{Chosen}", "users/update_password", new { userName = "guest", description = new string('x', 1024) });
        (string Login, string Route, object Body, string Error)[] rejected =
        [
            ($"guest:{Chosen}", "users/update_password", new { userName = "guest", description = new string('é', 513) }, "1024 bytes"),
            (SecuredServer.Root, "roles/create", new { roleName = "r", description = new string('x', 1025) }, "1024 bytes"),
            (SecuredServer.Root, "roles/grant_privilege_v2", Grant("books_*"), "patterns are not supported"),
            (SecuredServer.Root, "roles/grant_privilege_v2", Grant(new string('x', 256)), "255 characters"),
            (SecuredServer.Root, "users/create", new { userName = "anna", password = "short" }, "72 characters\""),
            ($"guest:{Chosen}", "users/list", new { }, "permission deny"),
            ("guest:a guess", "users/list", new { }, "auth check failure"),
            ("", "users/list", new { }, "missing authorization"),
        ];
        foreach (var (login, route, body, error) in rejected)
        {
            Assert.Contains(error, (await AskAsync(login, route, body)).GetRawText());
        }

        var metrics = await _server!.Http.GetStringAsync($"http://{_server.Server.HttpAddress}/metrics");
        Assert.Matches(@"\nminimilvus_proxy_failed_logins\S* [1-9]", metrics);
        Assert.Matches(@"\nminimilvus_proxy_denied_requests\S* [1-9]", metrics);

        static object Grant(string collectionName) => new { roleName = "public", privilege = "Query", dbName = "default", collectionName };
    }

    private async Task StartAsync(SecurityOptions security)
    {
        await (_server?.DisposeAsync() ?? ValueTask.CompletedTask);
        _server = null;
        var server = new RestServer();
        await server.StartAsync(TestHost.In(Data) with { Security = security }, ServerHooks.None with { ExportsTelemetry = true });
        _server = server;
    }

    private async Task<List<string>> OpeningAsync(string user, params string[] passwords) => await passwords.ToAsyncEnumerable()
        .Where(async (password, _) => (await AskAsync($"{user}:{password}", "users/list", new { })).GetProperty("code").GetInt32() == 0)
        .ToListAsync();

    private Task<JsonElement> AskAsync(string login, string route, object body) =>
        _server!.AskAsync(route, JsonSerializer.Serialize(body), login.Length == 0 ? [] : [("Authorization", $"Bearer {login}")]);

    private async Task PostAsync(string login, string route, object body) =>
        Assert.StartsWith("{\"code\":0", (await AskAsync(login, route, body)).GetRawText());
}
