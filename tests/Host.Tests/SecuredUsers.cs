using System.Text.Json;
using MiniMilvus.Host.Tests.Subscriptions;

namespace MiniMilvus.Host.Tests;

/// <summary>Users of a server with a login. Each has a role of its own name.</summary>
internal static class SecuredUsers
{
    public static SubscriptionServer NewServer() =>
        new() { Configure = options => options with { Security = SecuredServer.Login } };

    public static string LoginOf(string user) => $"{user}:password";

    public static async Task AddUserAsync(this SubscriptionServer server, string user)
    {
        await server.PostAsync("users/create", new { userName = user, password = "password" });
        await server.PostAsync("roles/create", new { roleName = user });
        await server.PostAsync("users/grant_role", new { userName = user, roleName = user });
    }

    public static Task GrantAsync(
        this SubscriptionServer server, string roleName, string privilege, string collectionName, string dbName = "default") =>
        server.PostAsync("roles/grant_privilege_v2", new { roleName, privilege, collectionName, dbName });

    public static Task RevokeAsync(this SubscriptionServer server, string roleName, string privilege, string collectionName) =>
        server.PostAsync("roles/revoke_privilege_v2", new { roleName, privilege, collectionName, dbName = "default" });

    /// <summary>The body of the response, whatever its status.</summary>
    public static async Task<string> AskAsync(this SubscriptionServer server, string user, string route, object body, string? key = null)
    {
        using var response = await server.SendAsync(route, body, LoginOf(user), key);
        return await response.Content.ReadAsStringAsync();
    }

    /// <summary>The message of a failure, or empty.</summary>
    public static async Task<string> ErrorAsync(this SubscriptionServer server, string user, string route, object body, string? key = null)
    {
        var answer = JsonElement.Parse(await server.AskAsync(user, route, body, key));
        return answer.GetProperty("code").GetInt32() == 0 ? "" : answer.GetProperty("message").GetString()!;
    }
}
